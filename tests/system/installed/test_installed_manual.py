"""The manual and the guide for coding assistants, as pip installs them."""

import json
import re
import sys
from pathlib import Path

import pytest

from .site import blocks

pytestmark = pytest.mark.long

GUIDE = "raft_config/.agents/skills/raft-config/SKILL.md"

VISIT = """
from django.contrib.auth.models import User
from django.test import RequestFactory
from mysite import views
request = RequestFactory().get("/")
request.user = User.objects.create_user("ada")
print(views.has_new_checkout(request.user), config.COUNTRIES, views.checkout(request).text.strip())
"""


@pytest.fixture
def package(python):
    (folder,) = python.parent.parent.glob("lib/python*/site-packages/raft_config")
    return folder


def test_links_between_the_pages_work(package):
    targets = set()
    for page in package.rglob("*.md"):
        for link in re.findall(r"\]\((?!\w+:)([\w./-]+\.\w+)[)#]", page.read_text("utf-8")):
            if "tests/" not in link:  # only a checkout has the tests
                targets.add((page.parent / link).resolve())
    assert package / "docs/images/admin.png" in targets
    assert [target for target in targets if not target.exists()] == []


def test_each_page_that_the_code_or_the_guide_names_is_installed(package):
    code = "".join(path.read_text("utf-8") for path in package.rglob("*.py"))
    names = re.findall(r"docs/([\w/-]+\.md)", code)
    names += re.findall(r"\| ([\w/-]+\.md) \|", (package.parent / GUIDE).read_text("utf-8"))
    assert {"settings/using.md", "start/waffle.md"} <= set(names)
    assert [name for name in names if not (package / "docs" / name).exists()] == []


def test_each_example_of_the_guide_works(site, package):
    guide = (package.parent / GUIDE).read_text("utf-8")
    assert len(re.findall(r"^```\w", guide, re.MULTILINE)) == 7
    first_command = re.search(r"^\$ .*\n", guide, re.MULTILINE)[0]
    site.follow(f"{first_command}{package / 'docs'}\n")

    site.append("settings.py", *blocks(GUIDE, "Declare", "python"))
    site.append("settings.py", 'TEMPLATES[0]["DIRS"] = [BASE_DIR / "mysite"]')
    # A new project of Django 6.1 prints its mail, which Django's own deployment check refuses.
    site.append("settings.py", 'SILENCED_SYSTEM_CHECKS = ["mail.E001"]')
    site.append("views.py", *blocks(GUIDE, "Read", "python"))
    site.append("checkout.html", *blocks(GUIDE, "Read", "html+django"))
    site.append("tests.py", *blocks(GUIDE, "Test", "python"))
    site.follow(*blocks(GUIDE, "Change", "console"))
    (changes,) = blocks(GUIDE, "Change", "python")

    assert site.shell(changes + VISIT) == "True ['DE', 'FR', 'CH'] Up to 30 items. New\n"
    assert "Found 1 test" in site.manage("test")
    assert site.manage("raft_config", "--help").endswith(f"{package / 'docs'}\n")


def test_library_skills_finds_the_guide(site, python, package):
    pytest.importorskip("library_skills")
    (site.folder / ".venv").symlink_to(python.parent.parent)
    program = Path(sys.executable).with_name("library-skills")
    (skill,) = json.loads(site.run_process([program, "scan", "--json"]).stdout)["skills"]
    assert skill["name"] == "raft-config"
    assert Path(skill["path"]).resolve() == (package.parent / GUIDE).parent
