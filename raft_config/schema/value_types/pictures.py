"""Detects an image's format, checks that it is complete, and removes its GPS location.

Only the bytes are inspected, because a file name is unreliable. An image is never re-encoded,
because that would reduce its quality.
"""

from __future__ import annotations

import re
import struct
import zlib
from contextlib import suppress
from functools import lru_cache
from io import BytesIO
from itertools import islice
from typing import Final
from xml.parsers import expat

MAX_PIXELS: Final = 50_000_000
"""Guards against decompression bombs: a small file can expand to gigabytes."""

_SIGNATURES: Final = {
    "image/png": re.compile(rb"\x89PNG\r\n\x1a\n"),
    "image/jpeg": re.compile(rb"\xff\xd8\xff"),
    "image/gif": re.compile(rb"GIF8[79]a"),
    "image/webp": re.compile(rb"RIFF....WEBP", re.DOTALL),
    "image/avif": re.compile(rb"....ftypavi[fs]", re.DOTALL),
    "image/x-icon": re.compile(rb"\x00\x00\x01\x00"),
}
SVG: Final = "image/svg+xml"
PICTURE_TYPES: Final = frozenset({*_SIGNATURES, SVG})
"""The image types that every browser can display."""


def picture_type(content: bytes) -> str | None:
    """One of PICTURE_TYPES, or None for other content."""
    for content_type, signature in _SIGNATURES.items():
        if signature.match(content):
            return content_type
    return SVG if _is_svg(content) else None


def _is_svg(content: bytes) -> bool:
    """Whether the content is well-formed XML in the SVG namespace, as browsers require."""
    elements: list[str] = []
    parser = expat.ParserCreate(namespace_separator=" ")
    parser.StartElementHandler = lambda name, _attributes: elements.append(name)
    try:
        parser.Parse(content, True)  # noqa: FBT003 - it takes no keyword
    except (expat.ExpatError, LookupError, ValueError):  # the last two: an unknown encoding
        return False
    return elements[0] == "http://www.w3.org/2000/svg svg"


@lru_cache(maxsize=4)  # one save validates its values several times
def is_whole_picture(content: bytes) -> bool:
    """Whether the image is complete. Without Pillow, only its beginning and end are checked."""
    content_type = picture_type(content)
    if content_type is None:
        return False
    if content_type == SVG:
        return True
    return _has_valid_end(content, content_type) and _can_be_decoded(content, content_type)


def _has_valid_end(content: bytes, content_type: str) -> bool:
    # Pillow alone is not enough. It is optional, it loads only the first frame of an animation,
    # and it accepts truncated files in a project that sets `LOAD_TRUNCATED_IMAGES`.
    match content_type:
        case "image/png":
            return b"IEND" in content
        case "image/jpeg":  # the end marker after the first scan, not that of a thumbnail
            at = 2
            while content[at : at + 1] == b"\xff" and content[at + 1 : at + 2] != b"\xda":
                is_padding = content[at + 1 : at + 2] == b"\xff"
                at += 1 if is_padding else 2 + int.from_bytes(content[at + 2 : at + 4], "big")
            return b"\xff\xd9" in content[at:]
        case "image/gif":
            return content.rstrip(b"\0\r\n ").endswith(b";")
        case "image/webp":
            return int.from_bytes(content[4:8], "little") + 8 <= len(content)
        case "image/avif":
            at = content.find(b"mdat") - 4
            return at > 0 and at + int.from_bytes(content[at : at + 4], "big") <= len(content)
        case _:  # an icon's header has the size and offset of its first image
            size = int.from_bytes(content[14:18], "little")
            offset = int.from_bytes(content[18:22], "little")
            return 0 < size <= len(content) - offset


def _can_be_decoded(content: bytes, content_type: str) -> bool:
    try:
        from PIL import Image  # noqa: PLC0415 - optional
    except ImportError:
        return True
    if content_type == "image/avif" and ".avif" not in Image.registered_extensions():
        return True
    try:
        with Image.open(BytesIO(content)) as image:
            if image.width * image.height > MAX_PIXELS:
                return False
            image.load()
    except Exception:  # noqa: BLE001 - each decoder has its own errors
        return False
    return True


# -- the GPS location in a photo

_OTHER_PHOTOS: Final = re.compile(rb"\xff\xd8\xff|RIFF....WEBP|....ftyp(avi|hei|mif1)", re.DOTALL)
_EXIF: Final = re.compile(rb"II\*\0|MM\0\*")
"""EXIF data is a small TIFF file in every image format. A photo's previews may have their own."""
_MAX_EXIF_BLOCKS: Final = 16
_GPS_TAGS: Final = range(32)
_MAX_GPS_VALUE_BYTES: Final = 1024
_GPS_TAG: Final = 0x8825
_FIELD_BYTES: Final = 12
_TYPE_BYTES: Final = {3: 2, 4: 4, 5: 8, 9: 4, 10: 8}
_XMP_POSITION: Final = re.compile(
    rb"""(:GPS(?:Lat|Long|Alt)itude(?:=["']|>))([^"'<]*)""", re.IGNORECASE
)


def without_position(content: bytes) -> bytes:
    """Remove a photo's GPS data. Everything else stays, such as its orientation and colours."""
    if _OTHER_PHOTOS.match(content) or _EXIF.match(content):
        return _erase_location(content)
    if not _SIGNATURES["image/png"].match(content):
        return content
    chunks = [content[:8]]
    at = 8
    while at < len(content):
        end = at + 12 + int.from_bytes(content[at : at + 4], "big")
        chunk = content[at:end]
        at = end
        body = chunk[4:-4]
        if re.match(rb"[tzi][ET]XtRaw profile type (exif|APP1|xmp)", body):
            continue  # ImageMagick's compressed copy, which no browser reads
        if body.startswith((b"eXIf", b"iTXt")):
            erased = _erase_location(body)
            if erased != body:
                chunk = chunk[:4] + erased + zlib.crc32(erased).to_bytes(4, "big")
        chunks.append(chunk)
    return b"".join(chunks)


def _erase_location(content: bytes) -> bytes:
    """Overwrite the GPS location in place, so that all offsets in the file stay valid."""
    data = bytearray(_XMP_POSITION.sub(lambda match: match[1] + b" " * len(match[2]), content))
    for match in islice(_EXIF.finditer(content), _MAX_EXIF_BLOCKS):
        tiff = memoryview(data)[match.start() :]
        before = content[: match.start()][-10:]
        if before.startswith(b"\xff\xe1"):  # a JPEG segment: stop before the image data
            tiff = tiff[: int.from_bytes(before[2:4], "big") - 8]
        with suppress(struct.error):  # the TIFF signature matched by chance
            _erase_gps(tiff, "<" if match[0].startswith(b"II") else ">")
    return bytes(data)


def _erase_gps(tiff: memoryview, order: str) -> None:
    """Erase the GPS fields of a TIFF block, and remove the pointer to them.

    A TIFF directory has a count, fields (tag, type, count, value or offset), and 4 more bytes.
    """

    def directory(at: int) -> range:
        (count,) = struct.unpack_from(f"{order}H", tiff, at)
        return range(at + 2, at + 2 + count * _FIELD_BYTES, _FIELD_BYTES)

    def erase(at: int, size: int) -> None:
        tiff[at : at + size] = bytes(len(tiff[at : at + size]))

    (first,) = struct.unpack_from(f"{order}I", tiff, 4)
    fields = directory(first)
    for at in fields:
        tag, _type, count, gps = struct.unpack_from(f"{order}HHII", tiff, at)
        if (tag, count) != (_GPS_TAG, 1):
            continue
        for position in directory(gps)[: len(_GPS_TAGS)]:
            tag, kind, count, offset = struct.unpack_from(f"{order}HHII", tiff, position)
            size = count * _TYPE_BYTES.get(kind, 1)
            # Some image editors leave offsets that point to unrelated data.
            if tag in _GPS_TAGS and size <= _MAX_GPS_VALUE_BYTES:
                erase(offset, size if size > struct.calcsize("<I") else 0)
                erase(position, _FIELD_BYTES)
        following = bytes(tiff[at + _FIELD_BYTES : fields.stop + 4])
        tiff[at : at + len(following)] = following
        struct.pack_into(f"{order}H", tiff, first, len(fields) - 1)
        return
