import json
import os
import sys

from raft_config import Setting

DRIVER = os.environ["SITE_DRIVER"]
if DRIVER == "pymysql":
    import pymysql

    pymysql.install_as_MySQLdb()
elif DRIVER == "psycopg2":
    sys.modules["psycopg"] = None  # Django prefers it

SECRET_KEY = "for the tests only"
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "project.urls"
INSTALLED_APPS = [
    "django.contrib.contenttypes",
    "django.contrib.auth",
    "raft_config",
    "project.apps.Shop",
]
HAS_APP = not os.environ.get("SITE_LACKS_APP")
if not HAS_APP:
    del INSTALLED_APPS[2:]
DATABASES = {"default": {"CONN_MAX_AGE": None, **json.loads(os.environ["SITE_DATABASE"])}}
RAFT_CONFIG = {
    "SETTINGS": {"SALE": Setting(False), "COUNTER": Setting(0), "CART": Setting(False)},
    "WRITE_TIMEOUT_SECONDS": 60,
}
if hook := os.environ.get("SITE_HOOK"):
    RAFT_CONFIG["NOTIFY"] = [{"SLACK": hook}]
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "formatters": {"lines": {"format": "log %(process)d %(message)s"}},
    "handlers": {"stderr": {"class": "logging.StreamHandler", "formatter": "lines"}},
    "loggers": {"raft_config": {"handlers": ["stderr"], "level": "WARNING"}},
}
