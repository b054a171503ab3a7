"""Each extra is installed alone into a new environment, and its feature is used once.

The other tests have all packages at once, so they cannot notice that an extra lacks one. These
need a package index and two servers: run `.ci/more extras`.
"""

from __future__ import annotations

import email
import sys
import venv
import zipfile
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.support import servers
from tests.system.e2e.redis_server import Redis

from .conftest import Built, run
from .site import Site
from .test_quickstart import ALONE, URLS

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(not servers.HAS_POSTGRES, reason="needs tests/postgres.sh"),
]

SETTINGS = {
    "images": 'RAFT_CONFIG["SETTINGS"]["LOGO"] = Setting(None, type="image")',
    "openapi": """
INSTALLED_APPS += ["drf_spectacular"]
REST_FRAMEWORK = {"DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema"}
""",
    "postgres": f'DATABASES["default"] = {servers.entry("postgres", "extras")!r}',
    "secrets": """
RAFT_CONFIG["SETTINGS"]["API_KEY"] = Setting("", secret=True)
RAFT_CONFIG["ENCRYPTION_KEYS"] = [SECRET_KEY]
""",
}
API_URLS = 'urlpatterns += [path("api/", include("raft_config.api.urls"))]'

IMPORTS = """
from pathlib import Path
from django.core.management import call_command
from raft_config import config
"""
USES = {
    "files": """
Path("values.yaml").write_text("MAX_ITEMS: 30")
call_command("raft_config", "import", "values.yaml")
assert config.MAX_ITEMS == 30
Path("values.env").write_text("MAX_ITEMS=31")
call_command("raft_config", "import", "values.env")
assert config.MAX_ITEMS == 31
""",
    "health": """
import asyncio
from raft_config.health_check import RaftConfigReady

config.MAX_ITEMS = 30
asyncio.run(RaftConfigReady().run())  # raises unless the node is ready
""",
    "images": """
from PIL import Image

Image.new("RGB", (8, 8)).save("logo.png")
config.LOGO = Path("logo.png")
assert config.LOGO.content_type == "image/png"
""",
    "metrics": """
from django.test import Client

assert "raft_config_node_info" in Client(SERVER_NAME="localhost").get("/raft/metrics/").text
""",
    "openapi": """
call_command("spectacular", "--validate", "--file", "api.yaml")
assert "/api/history/" in Path("api.yaml").read_text()
""",
    "openfeature": """
from openfeature import api
from raft_config.openfeature import RaftConfigProvider

config.MAX_ITEMS = 30
api.set_provider_and_wait(RaftConfigProvider())
assert api.get_client().get_integer_value("MAX_ITEMS", 0) == 30
""",
    "opentelemetry": """
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

exporter = InMemorySpanExporter()
provider = TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(exporter))
trace.set_tracer_provider(provider)
config.MAX_ITEMS = 30
assert "raft_config.write" in [span.name for span in exporter.get_finished_spans()]
""",
    "postgres": """
config.MAX_ITEMS = 30
assert config.MAX_ITEMS == 30
""",
    "redis": """
from raft_config.cluster.report.driver_check import inspect_queue
from raft_config.tasks import tick

tick.apply_async(queue="raft.a")
assert inspect_queue("raft.a").waiting == 1
""",
    "secrets": """
config.API_KEY = "hidden"
assert config.API_KEY == "hidden"
""",
}


def test_every_extra_is_tried(built: Built) -> None:
    with zipfile.ZipFile(built.wheel) as wheel:
        (name,) = [name for name in wheel.namelist() if name.endswith("/METADATA")]
        metadata = email.message_from_bytes(wheel.read(name))
    assert sorted(metadata.get_all("Provides-Extra")) == sorted(USES)


@pytest.mark.parametrize("extra", USES)
def test_extra_alone_is_enough_for_its_feature(built: Built, tmp_path: Path, extra: str) -> None:
    venv.create(tmp_path / "environment", symlinks=True)
    python = tmp_path / "environment/bin/python"
    install = ["install", "--quiet", "--no-compile", f"{built.wheel}[{extra}]"]
    run(sys.executable, "-m", "pip", "--python", python, *install)
    site = Site.start(python, tmp_path / "mysite")
    site.append("settings.py", ALONE + SETTINGS.get(extra, ""))
    site.append("urls.py", URLS + API_URLS)
    with ExitStack() as stack:
        if extra == "postgres":
            servers.create_database("postgres", "extras")
        if extra == "redis":
            redis = Redis(tmp_path)
            stack.callback(redis.stop)
            site.environment["CELERY_BROKER_URL"] = redis.url
        site.manage("migrate")
        site.shell(IMPORTS + USES[extra])
