"""A picture that is cut off is refused, even without Pillow, and a photo loses its position."""

import struct
import sys
from io import BytesIO

import pytest
from django.core.exceptions import ValidationError
from django.core.files.base import ContentFile
from PIL import Image, ImageFile, PngImagePlugin

from raft_config.schema import Setting
from raft_config.schema.value_types import pictures

START, END = b"\xff\xd8", b"\xff\xd9"
THUMBNAIL = b"\xff\xe1\x00\x06" + START + END
SCAN = b"\xff\xda\x00\x02pixels"
AVIF = b"\0\0\0\x0cftypavif"


def uploaded(content, kind="image"):
    return Setting(None, type=kind).clean(ContentFile(content, name="photo")).read()


@pytest.mark.parametrize("padding", [b"", b"\xff\xff"])
def test_end_of_a_thumbnail_is_not_the_end_of_its_jpeg(padding, monkeypatch):
    monkeypatch.setattr(pictures, "_can_be_decoded", lambda *_: True)
    cut_off = START + padding + THUMBNAIL + SCAN
    assert not pictures.is_whole_picture(cut_off)
    assert pictures.is_whole_picture(cut_off + END)


@pytest.mark.parametrize(
    "content",
    [START + THUMBNAIL, AVIF + bytes(8)],
    ids=["JPEG without a scan", "AVIF without data"],
)
def test_picture_that_ends_after_its_header_is_refused_without_pillow(content, monkeypatch):
    monkeypatch.setitem(sys.modules, "PIL", None)
    with pytest.raises(ValidationError, match="incomplete"):
        uploaded(content)


def test_avif_is_accepted_by_a_pillow_that_cannot_decode_it(monkeypatch):
    monkeypatch.setattr(Image, "registered_extensions", lambda: {".png": "PNG"})
    content = AVIF + b"\0\0\0\x0emdatpixels"
    assert uploaded(content) == content


@pytest.mark.parametrize("form", ["PNG", "JPEG", "GIF"])
def test_half_a_picture_is_refused_although_pillow_is_told_to_load_it(form, monkeypatch):
    monkeypatch.setattr(ImageFile, "LOAD_TRUNCATED_IMAGES", True)
    file = BytesIO()
    Image.radial_gradient("L").save(file, form)
    half = file.getvalue()[: file.tell() // 2]
    Image.open(BytesIO(half)).load()
    with pytest.raises(ValidationError, match="incomplete"):
        uploaded(half)


def png(**texts):
    info = PngImagePlugin.PngInfo()
    for key, text in texts.items():
        info.add_text(key, text, zip=True)
    Image.new("1", (1, 1)).save(file := BytesIO(), "PNG", pnginfo=info)
    return file.getvalue()


def test_png_loses_the_copy_of_its_exif_data_that_imagemagick_writes():
    given = png(Title="Lake", **{"Raw profile type exif": "47,22.5N"})
    assert uploaded(given) == png(Title="Lake")


@pytest.mark.parametrize(
    ("tag", "size", "is_erased"), [(2, 8, True), (500, 8, False), (2, 2000, False)]
)
def test_field_that_cannot_be_a_position_erases_nothing(tag, size, is_erased):
    pointer = struct.pack("<4sIHHHIII", b"II*\0", 8, 1, 0x8825, 4, 1, 26, 0)
    field = struct.pack("<HHHIII", 1, tag, 1, size, 44, 0)
    stored = uploaded(pointer + field + b"anything", "file")
    assert stored[44:] == (bytes(8) if is_erased else b"anything")
