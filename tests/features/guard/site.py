"""A site whose page is missing with the new value. Its settings, URLs and application."""

import os
from pathlib import Path

from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

from raft_config import Setting
from raft_config.storage import sqlite_database

SECRET_KEY = "for the tests only"
ALLOWED_HOSTS = ["127.0.0.1"]
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "raft_config"]
DATABASES = {"default": sqlite_database(Path(os.environ["GUARD_FOLDER"]) / "db.sqlite3")}
ROOT_URLCONF = __name__
RAFT_CONFIG = {"SETTINGS": {"CART": Setting(default=False)}}


def page(_request, status):
    from raft_config import config  # noqa: PLC0415 - it needs these settings

    return HttpResponse(status=status if config.CART else 200)


urlpatterns = [path("<int:status>", page)]


def application():
    return get_wsgi_application()
