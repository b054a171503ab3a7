"""The project of a child process: the app, over the test's database."""

import json
import os

from ...support import servers  # noqa: F401 - it chooses the driver

DATABASES = {"default": json.loads(os.environ["RAFT_CONFIG_CHILD_DATABASE"])}
INSTALLED_APPS = ["raft_config"]
USE_TZ = True
