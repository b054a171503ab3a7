"""A picture that is cut off is refused, even where Pillow is missing or would accept it."""

import pytest

from raft_config.schema import pictures

START, END = b"\xff\xd8", b"\xff\xd9"
THUMBNAIL = b"\xff\xe1\x00\x06" + START + END
SCAN = b"\xff\xda\x00\x02pixels"


@pytest.mark.parametrize("padding", [b"", b"\xff\xff"])
def test_end_of_a_thumbnail_is_not_the_end_of_its_jpeg(padding, monkeypatch):
    monkeypatch.setattr(pictures, "_can_be_decoded", lambda *_: True)
    cut_off = START + padding + THUMBNAIL + SCAN
    assert not pictures.is_whole_picture(cut_off)
    assert pictures.is_whole_picture(cut_off + END)
