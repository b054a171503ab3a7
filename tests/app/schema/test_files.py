"""The form field of a file. `tests/app/writing/test_files.py` stores and serves files."""

import pytest
from django.core.files.base import ContentFile

from raft_config.models import FileContent
from raft_config.schema import Setting
from raft_config.schema.files import forget_content

TERMS = Setting(None, type="file")


@pytest.mark.parametrize(
    ("given", "name"),
    [
        (ContentFile(b"Hi"), "file"),
        ("data:text/plain,Hi", "file.txt"),
        ("data:application/x-unheard-of,Hi", "file"),
    ],
    ids=["no name", "known type", "unknown type"],
)
def test_file_without_a_name_gets_one(given, name):
    file = TERMS.clean(given)
    assert (file.name, file.read()) == (name, b"Hi")


def test_field_without_a_file_shows_and_changes_nothing():
    field = TERMS.formfield()
    assert field.widget.render("terms", None) == (
        ' <input type="file" name="terms" value=""><input type="hidden" name="terms" value="">'
    )
    assert not field.has_changed(None, None)


def test_disabled_field_is_unchanged_by_an_upload():
    upload = ContentFile(b"Hi", name="terms.txt")
    assert TERMS.formfield().has_changed(None, upload)
    assert not TERMS.formfield(disabled=True).has_changed(None, upload)


@pytest.mark.django_db
def test_field_only_names_a_stored_file_where_the_project_has_no_urls_for_files(settings):
    settings.ROOT_URLCONF = "tests.support.no_urls"
    file = TERMS.clean(ContentFile(b"Hi", name="terms.txt"))
    FileContent.objects.create(pk=file.digest, content=b"Hi", stored_at=0)
    forget_content(file.digest)
    html = TERMS.formfield().widget.render("terms", file)
    assert html.startswith("terms.txt (2\xa0bytes) <input")
