"""Gunicorn's configuration for gevent with --preload: Django must be imported after the patch."""

from gevent import monkey

monkey.patch_all()
