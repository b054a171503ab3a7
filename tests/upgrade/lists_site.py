"""The shop of `plans_site`, with lists, a masked value, and two more prices for sales.

With RENAMED in the environment, the masked setting has a new name.
"""

import os
from datetime import date

from django import forms

from raft_config.schema import Setting

try:
    from .plans_site import *  # noqa: F403 - it is that site
except ImportError:  # beside the code of an earlier release, this folder is not a package
    from plans_site import *  # noqa: F403

PASSWORD_NAME = "MAIL_PASSWORD" if os.environ.get("RENAMED") else "SMTP_PASSWORD"

SILENCED_SYSTEM_CHECKS = ["raft_config.W055"]
RAFT_CONFIG["CONTEXT"] = lambda _: dict.fromkeys(("customer", "email", "orders", "plan"))  # noqa: F405
RAFT_CONFIG["SETTINGS"] |= {  # noqa: F405
    "POSTCODES": Setting([3000, 3011]),
    "BLOCKED": Setting([]),
    "HOLIDAYS": Setting([date(2999, 1, 1)]),
    "SLOGANS": Setting(["Fresh"]),
    PASSWORD_NAME: Setting("", type=lambda: forms.CharField(widget=forms.PasswordInput)),
    "BETA": Setting(False),
    "DISCOUNT": Setting(0),
    "BONUS": Setting(0),
}
