"""docs/start/quickstart.md and the README, followed word for word in a project that Django made."""

from __future__ import annotations

import subprocess
import sys
import tarfile

import pytest
import requests

from benchmarks.nodes import free_ports

from .conftest import Built, run
from .site import HOST, Site, answers, blocks, eventually

pytestmark = pytest.mark.long

PAGE = "docs/start/quickstart.md"
(ALONE,) = blocks(PAGE, "2. Declare settings", "python")
STEPS = [
    *blocks(PAGE, "3. Create the tables", "console"),
    *blocks(PAGE, "4. Change a setting", "console"),
]
(READING,) = blocks(PAGE, "5. Use it", "python")
URLS = """
from django.urls import include

urlpatterns += [path("raft/", include("raft_config.urls"))]
"""
ASYNC_VIEW = """
from django.http import JsonResponse
from raft_config import config

async def change(request, value):
    return JsonResponse({"index": await config.aset("MAX_ITEMS", value), "value": config.MAX_ITEMS})

urlpatterns += [path("change/<int:value>/", change)]
"""
RENDER = """
from django.contrib.auth.models import Group, User
from django.template import Context, Template
from raft_config import config

customer = User.objects.create(username="bob")
customer.groups.add(Group.objects.create(name="Wholesale"))
for user in (customer, User.objects.create(username="ada", is_staff=True)):
    with config.context(user=user):
        print(Template(%r).render(Context()).strip())
"""


def printed(snippet: str) -> str:
    return snippet.replace("config.MAX_ITEMS  #", "print(config.MAX_ITEMS)  #")


def test_few_lines_of_the_readme_are_enough(site: Site) -> None:
    settings, reading = blocks("README.md", "Use it", "python")
    (template,) = blocks("README.md", "Use it", "html+django")
    site.append("settings.py", settings)
    (commands,) = blocks("README.md", "Use it", "console")
    site.follow(commands.replace("\\\n", ""))  # as a shell joins lines
    assert site.shell(f"{reading}print(len(first_page(range(500))))") == "30\n"
    for_customer = "Up to 100 items\nGo to your basket\n"
    for_staff = "Up to 30 items\nPay in one step\n"
    assert site.shell(RENDER % template) == for_customer + for_staff
    short_way = blocks("docs/cluster/three-servers.md", "The short way", "python")
    assert blocks("README.md", "On three nodes", "python") == short_way[:1]


def test_class_of_an_app_declares_a_setting(site: Site) -> None:
    site.append("settings.py", ALONE)
    site.manage("migrate")
    (declaring,) = blocks(PAGE, "6. Give it a type", "python")
    site.manage("startapp", "shop")
    site.append("settings.py", 'INSTALLED_APPS += ["shop"]')
    (site.folder / "shop/raft_settings.py").write_text(declaring)
    site.manage("raft_config", "set", "SHOP_PAGE_SIZE=12")
    assert site.shell("from shop.raft_settings import Shop; print(Shop.PAGE_SIZE)") == "12\n"


def test_one_node_is_set_up_in_five_steps(site: Site) -> None:
    site.append("settings.py", ALONE)
    for block in STEPS:
        site.follow(block)
    assert site.shell(printed(READING)) == "30\n"
    assert "healthy" in site.manage("raft_status", "--json")
    site.manage("makemigrations", "--check", "--dry-run")


@pytest.mark.e2e
def test_asgi_site_changes_and_reads_without_blocking(site: Site) -> None:
    site.append("settings.py", ALONE)
    site.append("urls.py", URLS)
    site.append("urls.py", ASYNC_VIEW)
    site.manage("migrate")
    port = free_ports(1)
    server = ("-m", "uvicorn", "mysite.asgi:application", "--host", HOST, "--port", str(port))
    with site.running(*server):
        eventually(lambda: answers(f"http://{HOST}:{port}/"), "uvicorn did not start")
        for value in (31, 32):
            answer = requests.get(f"http://{HOST}:{port}/change/{value}/", timeout=30)
            assert answer.json()["value"] == value
    assert site.shell(printed(READING)) == "32\n"


def test_line_for_a_requirements_file_installs_that_commit(built: Built, tmp_path) -> None:
    with tarfile.open(built.sdist) as archive:
        archive.extractall(tmp_path, filter="data")
    (checkout,) = tmp_path.iterdir()
    git = ["git", "-C", str(checkout), "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    run(*git, "init")
    run(*git, "add", "--force", ".")
    run(*git, "commit", "--message", "The pinned commit")
    commit = subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()  # noqa: S603
    run(*git, "rm", "raft_config/tasks.py")
    run(*git, "commit", "--message", "A later commit")

    (line,) = blocks(PAGE, "1. Install", "text")
    url = f"file://localhost{checkout}"  # older releases of pip demand a host
    line = line.replace("https://git.example.com/raft_config.git", url)
    requirements = tmp_path / "requirements.txt"
    requirements.write_text(line.replace("COMMIT", commit))
    offline = ["--no-index", "--no-deps", "--no-build-isolation"]
    target = tmp_path / "installed"
    run(sys.executable, "-m", "pip", "install", *offline, "--target", target, "-r", requirements)

    for name in ("tasks.py", "locale/de/LC_MESSAGES/django.mo", PAGE):
        assert (target / "raft_config" / name).exists()
