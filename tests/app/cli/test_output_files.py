"""`--output` overwrites a file only if the new text fits, and keeps everything else about it."""

import os
import resource

import pytest
from django.core.management.base import CommandError

from raft_config.management.cli.files import write_text


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "exports" / "settings.json"
    path.parent.mkdir()
    path.write_text("earlier")
    return path


def test_earlier_file_survives_if_the_new_one_does_not_fit(file):
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (5_000_000, limits[1]))
    try:
        with pytest.raises(CommandError, match="cannot be written"):
            write_text(str(file), "x" * 5_000_001)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert [path.read_text()[:20] for path in file.parent.iterdir()] == ["earlier"]


def test_file_keeps_its_owner_and_permissions_but_not_its_time(file):
    owner = os.getuid() or 1234  # only root can give a file away
    os.chown(file, owner, -1)
    file.chmod(0o640)
    os.utime(file, (0, 0))
    write_text(str(file), "new")
    found = file.stat()
    assert (file.read_text(), found.st_uid, found.st_mode & 0o777) == ("new", owner, 0o640)
    assert found.st_mtime > 0


@pytest.mark.parametrize("make_link", [os.link, os.symlink])
def test_link_still_leads_to_the_same_file(file, make_link):
    link = file.with_name("link")
    make_link(file, link)
    write_text(str(link), "new")
    assert (file.read_text(), link.read_text()) == ("new", "new")


@pytest.mark.parametrize("text", ["new", "longer than the earlier one"])
def test_caller_that_has_the_file_open_gets_the_text(file, text):
    with file.open() as opened:
        write_text(str(file), text)
        assert opened.read() == text
