"""The app of a Celery worker, which sets Django up before it forks."""

from celery import Celery

from .tasks import celery_in, report

app = Celery("project")
app.conf.update(celery_in("queue").conf.changes)
app.task(name="report")(report)
