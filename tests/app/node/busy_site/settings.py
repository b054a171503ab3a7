"""The demo, with one broker for all nodes: files in a folder."""

from demo_site.settings import *  # noqa: F403
from demo_site.settings import DATA_DIR

BROKER = DATA_DIR.parent / "broker"
for folder in (BROKER, BROKER / "control"):
    folder.mkdir(exist_ok=True)

CELERY_BROKER_URL = "filesystem://"
CELERY_BROKER_TRANSPORT_OPTIONS = {
    "data_folder_in": str(BROKER),
    "data_folder_out": str(BROKER),
    "control_folder": str(BROKER / "control"),
    "polling_interval": 0.1,
}
