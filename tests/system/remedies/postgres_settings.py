"""The same on PostgreSQL."""

from tests.system.e2e.postgres_settings import DATABASES as ON_POSTGRES

from .settings import *  # noqa: F403

DATABASES = ON_POSTGRES
