"""Files as values: a logo, a favicon, a PDF of the terms.

    an upload, or data:image/png;...  -->  StoredFile(name, digest, ...)  -->  the same as JSON
    what people give                       Python                              the log

The log, the values in memory and the history hold only a reference to a file. Its content is
replicated once, before the value (see `writing.sending.files`), however many settings use it.

As a string, a file is a data URL (RFC 2397) that includes the file name. So it works wherever a
string is accepted: on the command line, in the API, in a form's hidden field and in an export.
"""

from __future__ import annotations

import binascii
import hashlib
import json
import mimetypes
import re
import unicodedata
from base64 import b64decode, b64encode
from dataclasses import asdict, dataclass
from pathlib import Path, PurePath
from typing import Any, Final
from urllib.parse import quote, unquote, unquote_to_bytes

from django import forms
from django.core.exceptions import ValidationError
from django.core.files import File
from django.template.defaultfilters import filesizeformat
from django.urls import NoReverseMatch, reverse
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext_lazy as _

from .. import schema  # `pictures` is loaded when a file is used
from ..conf import get_config
from ..exceptions import SchemaError, noop
from .strict_json import parse_json, require_integer, require_text

MAX_FILE_BYTES: Final = 1024 * 1024

_DATA_URL: Final = (
    r"(?is)\s*data:(?P<type>[^;,]*)(?P<parameters>(?:;[\w-]+=[^;,]*)*)"
    r"(?P<base64>;base64)?,(?P<data>.*)"
)
_NAME: Final = r"(?i);name=([^;]+)"
_SIZE: Final = r"(?i);size=(\d+)"
_MAX_NAME: Final = 100
_JOINERS: Final = "\N{ZERO WIDTH NON-JOINER}\N{ZERO WIDTH JOINER}"
"""Allowed in file names, because they are part of the spelling in Persian and Indic scripts."""


@dataclass(frozen=True, slots=True)
class StoredFile:
    """A file that every node has. In a template, `{{ config.LOGO }}` is its URL."""

    name: str
    content_type: str
    size: int
    digest: str
    """SHA-256 of the content, in hexadecimal."""

    def __str__(self) -> str:
        return self.url

    @property
    def url(self) -> str:
        """The public URL. It changes with the content, so browsers can cache it.

        Without `raft_config.urls`, which W038 reports, it is the whole file, as a data URL.
        """
        try:
            return reverse("raft_config:file", args=[self.digest, self.name])
        except NoReverseMatch:
            return self.data_url

    def read(self) -> bytes:
        """The content. Raises FileNotFoundError if this node does not have it."""
        from ..models import FileContent  # noqa: PLC0415 - the apps may not be ready yet

        uploaded = uploaded_content(self.digest)
        if uploaded is not None:
            return uploaded
        files = FileContent.objects.using(get_config().database)
        content = files.filter(pk=self.digest).values_list("content", flat=True).first()
        if content is None or len(content) < self.size:
            raise FileNotFoundError(self.name)
        return bytes(content)

    @property
    def data_url(self) -> str:
        return as_data_url(self.content_type, self.name, self.read())

    def described(self) -> str:
        """The name and size, for display."""
        return f"{self.name} ({filesizeformat(self.size)})"


def as_data_url(content_type: str, name: str, content: bytes) -> str:
    return f"data:{content_type};name={quote(name)};base64,{b64encode(content).decode()}"


# -- uploads that this process has received, but not yet replicated


_uploads: Final[dict[str, bytes]] = {}
"""Recent uploads by digest, up to MAX_UPLOADED_BYTES: the most that one change can contain."""
MAX_UPLOADED_BYTES: Final = 32 * MAX_FILE_BYTES


def uploaded_content(digest: str) -> bytes | None:
    """Return the content of a recent upload to this process, or None."""
    return _uploads.get(digest)


def forget_content(digest: str) -> None:
    """Drop an upload from memory."""
    _uploads.pop(digest, None)


# -- reading


def to_stored_file(source: Any) -> StoredFile:
    """Convert an upload, a path or a data URL to a `StoredFile`. Raises ValidationError."""
    if isinstance(source, StoredFile):
        return source
    if isinstance(source, str):
        if not source.startswith("{"):
            return _parse_data_url(source)
        try:
            return load_file(parse_json(source))
        except SchemaError as error:
            raise ValidationError(
                _("The form was damaged. Enter the value again."), "invalid"
            ) from error
    size = source.stat().st_size if isinstance(source, Path) else source.size
    _check_size(size)
    content = source.read_bytes() if isinstance(source, Path) else source.open("rb").read()
    return _stored_file(source.name or "", content)


def _parse_data_url(text: str) -> StoredFile:
    match = re.fullmatch(_DATA_URL, text)
    if match is None:
        raise ValidationError(
            _("Upload a file, or write it as a data URL: data:image/png;name=logo.png;base64,..."),
            code="invalid",
        )
    if size := re.search(_SIZE, match["parameters"]):  # set if the upload was too large to include
        _check_size(int(size[1]))
    try:
        if match["base64"]:
            content = b64decode(re.sub(r"\s", "", match["data"]), validate=True)
        else:  # ignore line breaks, as browsers do
            content = unquote_to_bytes(re.sub(r"[\t\r\n]", "", match["data"]))
    except binascii.Error as error:
        raise ValidationError(_("The base64 text of the file is damaged."), "invalid") from error
    _check_size(len(content))
    name = re.search(_NAME, match["parameters"])
    extension = mimetypes.guess_extension(match["type"].lower()) or ""
    return _stored_file(unquote(name[1]) if name else f"file{extension}", content)


def _check_size(size: int) -> None:
    if size > MAX_FILE_BYTES:
        raise ValidationError(
            _("The file has %(size)s bytes; the limit is %(limit)s."),
            code="max_size",
            params={"size": f"{size:,}", "limit": f"{MAX_FILE_BYTES:,}"},
        )
    if size == 0:
        raise ValidationError(_("The file is empty."), code="empty")


def _stored_file(name: str, content: bytes) -> StoredFile:
    name = _safe_name(name)
    content = schema.pictures.without_position(content)
    digest = hashlib.sha256(content).hexdigest()
    _uploads.pop(digest, None)  # move it to the end, as the most recent
    _uploads[digest] = content
    size = 0
    for old_digest, kept in reversed(list(_uploads.items())):
        size += len(kept)
        if size > MAX_UPLOADED_BYTES:
            forget_content(old_digest)
    return StoredFile(name, content_type_of(content, name), len(content), digest)


def _safe_name(original: str) -> str:
    """Make a file name safe for URLs: keep only letters, combining marks, digits and "_.-"."""
    name = unicodedata.normalize("NFC", PurePath(original.replace("\\", "/")).name)
    characters = []
    for character in name:
        is_allowed = unicodedata.category(character)[0] in "LMN" or character in f"_.-{_JOINERS}"
        characters.append(character if is_allowed else " ")
    name = "-".join("".join(characters).split())
    stem, extension = name.rsplit(".", 1) if "." in name else (name, "")
    extension = f".{extension}"[: _MAX_NAME // 2].rstrip(".")
    stem = stem.strip("-.") or "file"
    return stem[: _MAX_NAME - len(extension)] + extension


def content_type_of(content: bytes, name: str) -> str:
    """Detect the type from the content, or else guess it from the name."""
    if content.startswith(b"%PDF-"):
        return "application/pdf"
    guessed, compression = mimetypes.guess_type(name)
    if picture := schema.pictures.picture_type(content):
        return picture
    if guessed and not compression:
        return guessed
    return "application/octet-stream"


def check_image(file: StoredFile) -> None:
    """Raise ValidationError if browsers cannot show the image. A stored file is not rechecked."""
    content = uploaded_content(file.digest)
    if content is None and file.content_type in schema.pictures.PICTURE_TYPES:
        return
    if content is None or schema.pictures.picture_type(content) is None:
        problem = _(
            "Browsers cannot show this as an image: use PNG, JPEG, GIF, WebP, AVIF, ICO or SVG."
        )
        if file.name.lower().endswith(".svg"):
            problem = _(
                "Browsers cannot show this as an image: an SVG file must be valid XML, with "
                'xmlns="http://www.w3.org/2000/svg" in its svg element.'
            )
        raise ValidationError(problem, code="invalid_image")
    if not schema.pictures.is_whole_picture(content):
        raise ValidationError(
            _(
                "This cannot be shown as an image: it is incomplete or damaged, or has more than "
                "%(limit)d million pixels."
            ),
            code="invalid_image",
            params={"limit": schema.pictures.MAX_PIXELS // 1_000_000},
        )


# -- in the log


def load_file(raw: Any) -> StoredFile:
    """Decode a file from the log, or from the data URL in an export. Raises SchemaError."""
    if isinstance(raw, str):
        return to_stored_file(raw)
    try:
        name = require_text(raw["name"])
        content_type = require_text(raw["content_type"])
        size = require_integer(raw["size"])
        digest = require_text(raw["digest"])
    except (LookupError, TypeError) as error:
        raise SchemaError(noop("is not a file")) from error
    if not re.fullmatch(r"[0-9a-f]{64}", digest) or not 0 < size <= MAX_FILE_BYTES:
        raise SchemaError(noop("is not a file"))
    return StoredFile(name, content_type, size, digest)


# -- in forms


class FileWidget(forms.FileInput):
    """A file input that also submits the current file, in a hidden field."""

    def format_value(self, value: Any) -> Any:
        """Format a stored file as JSON; leave a submitted string unchanged."""
        if isinstance(value, StoredFile):
            return json.dumps(asdict(value))
        return value or ""

    def value_from_datadict(self, data: Any, files: Any, name: str) -> Any:
        return files.get(name) or data.get(name)

    def value_omitted_from_data(self, data: Any, files: Any, name: str) -> bool:
        return name not in data and name not in files

    def render(self, name: str, value: Any, attrs: Any = None, renderer: Any = None) -> SafeString:
        text = self.format_value(value)
        try:
            preview = file_preview(to_stored_file(text)) if text else ""
        except ValidationError:
            text = preview = ""
        file_input = super().render(name, None, attrs, renderer)
        # The hidden input must come last. The last submitted value wins, and the file input submits
        # an empty value if no file is chosen.
        hidden_input = format_html('<input type="hidden" name="{}" value="{}">', name, text)
        return format_html("{} {}{}", preview, file_input, hidden_input)


def file_preview(file: StoredFile) -> SafeString:
    """A thumbnail of an image, or a link to any other file. It need not be stored yet."""
    is_stored = uploaded_content(file.digest) is None
    url = file.url if is_stored else file.data_url
    text = file.described()
    if is_stored and url.startswith("data:"):  # do not inline it: a page may show many files
        return format_html("{}", text)
    if file.content_type in schema.pictures.PICTURE_TYPES:
        image = '<img class="raft-config-file" src="{}" alt="{}" height="48"> {}'
        return format_html(image, url, file.name, text)
    return format_html('<a href="{}">{}</a>', url, text)


class FileField(forms.Field):
    """A file of any type."""

    widget = FileWidget

    def to_python(self, value: Any) -> StoredFile | None:
        return None if value in self.empty_values else to_stored_file(value)

    def bound_data(self, data: Any, initial: Any) -> Any:
        """Redisplay the previous file if the new one was refused, or the field was not sent."""
        if data is None:
            return initial
        try:
            self.clean(data)
        except ValidationError:
            return initial
        return data

    def has_changed(self, initial: Any, data: Any) -> bool:
        return not self.disabled and (data or "") != FileWidget().format_value(initial)


class ImageField(FileField):
    """An image that browsers can display."""

    default_validators = [check_image]  # noqa: RUF012 - as Django types it


FILES: Final = (StoredFile, File, Path)
"""The types that are accepted in addition to strings."""
