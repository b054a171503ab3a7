"""`--output` replaces a file only with a complete one, and keeps everything else about it."""

import errno
import os
import resource
from unittest import mock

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


def test_file_that_the_shell_has_opened_gets_the_text(file):
    with file.open("r+") as opened:
        write_text(f"/dev/fd/{opened.fileno()}", "new")
        opened.seek(0)
        assert opened.read() == "new"


def test_file_in_a_read_only_folder_is_written_in_place(file):
    with mock.patch("tempfile.mkstemp", side_effect=OSError(errno.EACCES, "Permission denied")):
        write_text(str(file), "new")
    assert file.read_text() == "new"


def test_read_only_file_is_not_replaced(file):
    with (
        mock.patch("os.access", return_value=False),  # root may write any file
        mock.patch("pathlib.Path.write_bytes", side_effect=PermissionError),
        pytest.raises(CommandError, match="cannot be written"),
    ):
        write_text(str(file), "new")
