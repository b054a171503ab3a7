"""A project whose editors have uploaded files in constance's admin follows `import_constance`."""

import json

import pytest
from PIL import Image

from ...support.project import Project

pytestmark = pytest.mark.long

CONSTANCE = """
INSTALLED_APPS += ["constance"]
MEDIA_ROOT, ROOT_URLCONF = HERE / "media", "urls"
RAFT_CONFIG = {}
CONSTANCE_BACKEND = "constance.backends.database.DatabaseBackend"
CONSTANCE_FILE_ROOT = "constance"
CONSTANCE_ADDITIONAL_FIELDS = {
    "image": ["django.forms.ImageField", {"required": False}],
    "upload": ["django.forms.FileField", {"required": False}],
}
CONSTANCE_CONFIG = {
    "LOGO": ("", "On every page", "image"),
    "ICON": ("icon.png", "Its default is in the storage", "image"),
    "BANNER": ("static.png", "Its default is not", "image"),
    "TERMS": (False, "Never uploaded", "upload"),
    "VIDEO": (False, "Too large", "upload"),
}
"""
URLS = """
from django.urls import include, path
urlpatterns = [path("raft/", include("raft_config.urls"))]
"""
UPLOAD = """
from constance.forms import ConstanceForm
from constance.utils import get_values
from django.core.files.uploadedfile import SimpleUploadedFile as Upload
files = {
    "LOGO": Upload("logo.png", open("logo.png", "rb").read()),
    "VIDEO": Upload("tour.mp4", bytes(2_000_000)),
}
version = ConstanceForm(initial=get_values()).initial["version"]
form = ConstanceForm(initial=get_values(), data={"version": version}, files=files)
assert form.is_valid(), form.errors
form.save()
"""
READ = """
import json
from django.test import Client
from raft_config import config, schema
with open("logo.png", "rb") as file:
    assert Client(SERVER_NAME="shop").get(str(config.LOGO)).getvalue() == file.read()
assert schema.declared()["LOGO"].formfield().widget.needs_multipart_form
print(json.dumps([config.LOGO.name, config.ICON.name, config.BANNER, config.TERMS, config.VIDEO]))
"""


def test_pictures_are_copied_and_what_is_too_large_may_stay_a_path(tmp_path):
    site = Project(tmp_path)
    settings = f"{CONSTANCE}ALLOWED_HOSTS = ['shop']\n"
    site.configure(settings)
    site.write("urls.py", URLS)
    (tmp_path / "media").mkdir()
    Image.new("RGB", (2, 2), "red").save(tmp_path / "logo.png")
    Image.new("RGB", (2, 2), "blue").save(tmp_path / "media/icon.png")
    site.run("django", "migrate")
    site.run("django", "shell", "-c", UPLOAD)

    paste = json.loads(site.run("django", "import_constance", "--dry-run", "--json"))["paste"]
    site.configure(settings + paste)
    refused = site.run("django", "import_constance", code=1)
    assert "VIDEO: cannot be copied: The file has 2,000,000 bytes" in refused

    site.configure(settings + "\n".join(line for line in paste.split("\n") if "VIDEO" not in line))
    copied = site.run("django", "import_constance")
    assert "BANNER: static.png cannot be read from the storage" in copied
    assert "VIDEO stays a path" in copied
    values = json.loads(site.run("django", "shell", "-v0", "-c", READ))
    assert values == ["logo.png", "icon.png", None, None, "constance/tour.mp4"]
    assert "Nothing to copy" in site.run("django", "import_constance", "--overwrite")
