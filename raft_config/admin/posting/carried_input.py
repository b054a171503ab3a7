"""Carries form input from page to page: to a review, a conflict, an error or a new login.

The input travels in hidden fields, so any process of any node can handle the next request. An
upload is carried as a string. A secret is encrypted, and never appears in the HTML as plain text.
For a password that is not declared secret, there may be no encryption key. It is then encoded in
Base64, and returned to the person who typed it.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Collection, Iterable, Iterator
from typing import Final
from urllib.parse import quote

from django.conf import settings  # noqa: TID251 - one of Django's own
from django.core.files.uploadedfile import UploadedFile
from django.http import HttpRequest, QueryDict

from ...schema import SchemaError, declared
from ...schema.encryption import decrypt, encrypt, obstacle
from ...schema.files import MAX_FILE_BYTES, as_data_url
from ..forms.settings import VALUE

SEALED: Final = "sealed-"
UNENCRYPTED: Final = "base64:"
IMPORTED: Final = "text"
"""The name of the field with the content of an imported file, which may contain secrets."""

SPARE_BYTES: Final = 20_000
"""The part of a form's size limit that is reserved for what the user types on the next page."""

Fields = Iterable[tuple[str, str]]


def posted_fields(posted: QueryDict, but: Collection[str] = ()) -> list[tuple[str, str]]:
    """The posted fields, except `but`, the CSRF token and buttons (names that start with "_")."""
    fields: list[tuple[str, str]] = []
    for name, values in posted.lists():
        if name != "csrfmiddlewaretoken" and name not in but and not name.startswith("_"):
            fields.extend((name, value) for value in values)
    return fields


def seal_fields(fields: Fields, *, all_values: bool = False) -> Iterator[tuple[str, str]]:
    """Yield the fields, with secrets encrypted. Without a key, declared secrets are left out.

    `all_values` encrypts the value of every setting. It is for anonymous users, who must not learn
    which settings are secret.
    """
    secrets = {VALUE + name for name, setting in declared().items() if setting.is_secret}
    encrypted = {VALUE + name for name, setting in declared().items() if setting.secret}
    can_encrypt = bool(secrets) and not obstacle()
    for name, value in fields:
        is_private = name in secrets or name == IMPORTED or (all_values and name.startswith(VALUE))
        if value and is_private and can_encrypt:
            # Encrypt the field's name too, so that a stored secret or another field's ciphertext
            # cannot be submitted in its place.
            yield SEALED + name, encrypt(f"{name}\n{value}")
        elif name not in secrets:
            yield name, value
        elif value and name not in encrypted:
            yield SEALED + name, UNENCRYPTED + b64encode(f"{name}\n{value}".encode()).decode()


def unseal(request: HttpRequest) -> bool:
    """Decrypt the fields that `seal_fields` encrypted, unless the user has typed a new value.

    Return False if a field cannot be decrypted.
    """
    posted = request.POST.copy()
    is_decrypted = True
    for key in request.POST:
        if not key.startswith(SEALED):
            continue
        name = key.removeprefix(SEALED)
        for token in posted.pop(key):
            try:
                sealed_name, _, value = _decode_token(token).partition("\n")
            except (SchemaError, ValueError):
                sealed_name = value = ""
            if sealed_name != name:
                is_decrypted = False
            elif not request.POST.get(name):
                posted.appendlist(name, value)
    request.POST = posted  # type: ignore[assignment]
    return is_decrypted


def _decode_token(token: str) -> str:
    if token.startswith(UNENCRYPTED):
        return b64decode(token.removeprefix(UNENCRYPTED)).decode()
    return decrypt(token)


def fits(fields: Fields) -> bool:
    """Whether a form with these fields stays within DATA_UPLOAD_MAX_MEMORY_SIZE."""
    limit: int | None = settings.DATA_UPLOAD_MAX_MEMORY_SIZE
    # A browser sends each line end as two bytes.
    size = sum(len(name) + len(value.encode()) + value.count("\n") for name, value in fields)
    return limit is None or size + SPARE_BYTES <= limit


def is_upload(text: str) -> bool:
    """Whether `inline_uploads` has produced this string."""
    return text.startswith("data:") and ";name=" in text


def inline_uploads(request: HttpRequest) -> None:
    """Replace each file field's string in `request.POST` with its upload (see FileWidget)."""
    uploads = {name: upload for name, upload in request.FILES.items() if name in request.POST}
    if not uploads:
        return
    posted = request.POST.copy()
    for name, upload in uploads.items():
        if isinstance(upload, UploadedFile):
            posted[name] = _encode_upload(upload)
    request.POST = posted  # type: ignore[assignment]  # Django's own property takes it


def _encode_upload(upload: UploadedFile) -> str:
    name = upload.name or ""
    if (upload.size or 0) > MAX_FILE_BYTES:  # the form rejects the file, and reports its size
        return f"data:;name={quote(name)};size={upload.size},"
    return as_data_url(upload.content_type or "", name, upload.read())
