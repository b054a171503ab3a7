"""Sends mail through the SMTP server that the live settings name. See docs/settings/recipes.md."""

from __future__ import annotations

from typing import Any, Final

from django.core.mail.backends import smtp

from .live import config

_OPTIONS: Final = {
    "EMAIL_HOST": "host",
    "EMAIL_PORT": "port",
    "EMAIL_HOST_USER": "username",
    "EMAIL_HOST_PASSWORD": "password",
    "EMAIL_USE_TLS": "use_tls",
    "EMAIL_USE_SSL": "use_ssl",
    "EMAIL_TIMEOUT": "timeout",
}


class EmailBackend(smtp.EmailBackend):
    """Django's, with the values that are in force when it is made: for each `send_mail`.

    EMAIL_HOST must be declared. What is not declared comes from Django's own settings, and what
    the caller gives takes precedence.
    """

    def __init__(self, **options: Any) -> None:
        # If the caller names another server, do not send it the configured server's password.
        if not options.get("host"):
            names = [name for name in _OPTIONS if name == "EMAIL_HOST" or name in config]
            for name, value in config.get_many(*names).items():
                option = _OPTIONS[name]
                if options.get(option) is None:
                    options[option] = value
        super().__init__(**options)
