"""The demo with a theme for its admin: THEME is an app, such as unfold or jazzmin, or empty."""

import os

from demo_site.settings import *  # noqa: F403
from demo_site.settings import INSTALLED_APPS, MIDDLEWARE

if THEME := os.environ.get("THEME"):
    INSTALLED_APPS = [THEME, *INSTALLED_APPS]
    # Themes need inline scripts and styles.
    MIDDLEWARE = [
        middleware for middleware in MIDDLEWARE if "content_security_policy" not in middleware
    ]
