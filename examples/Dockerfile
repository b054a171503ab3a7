# The image for compose.yaml and kubernetes.yaml. Put this file and .dockerignore beside manage.py.
# docs/cluster/deployment.md has the settings and the packages that it needs.
ARG BASE_IMAGE=python:3.14-slim
FROM ${BASE_IMAGE}

ENV PYTHONUNBUFFERED=1

# Docker gives a new volume the owner of the folder at which it is mounted.
RUN useradd --uid 1000 --user-group --create-home shop \
    && mkdir /data \
    && chown shop:shop /data

WORKDIR /app
COPY requirements.txt *.whl ./
RUN python -m pip install --no-cache-dir --requirement requirements.txt

COPY . .
RUN python manage.py collectstatic --noinput

# A number, because Kubernetes cannot check a name for runAsNonRoot.
USER 1000
EXPOSE 8000
CMD ["python", "-m", "gunicorn", "mysite.wsgi", "--bind", "0.0.0.0:8000", "--workers", "2", "--threads", "20"]
