"""The demo's settings, with the schedule in the tables of django-celery-beat."""

from demo_site.settings import *  # noqa: F403
from demo_site.settings import INSTALLED_APPS as DEMO_APPS

INSTALLED_APPS = [*DEMO_APPS, "django_celery_beat"]
CELERY_BEAT_SCHEDULER = "django_celery_beat.schedulers:DatabaseScheduler"
