"""Encodes a value for the log, and decodes it. `cleaning` makes such a value from input.

    Decimal("1.50")  -- encode -->  {"type":"decimal","value":"1.50"}
                     <-- decode --

The log is strict, because every node must decode it identically. An encoded value names the
type that it was written as, since another release may declare a different type. `decode` accepts
the values that `encode` writes, for the declared type or a narrower one (an int as a float).
Anything else raises SchemaError. The reader then uses the declared default and keeps the encoded
value, which an older release can still read after a downgrade. Validators and choices are not
checked again: an accepted value stays in force until somebody changes it. `stored_values`
explains what happens to rules and fields that this release does not know.

A secret is stored with the type "secret", and contains an ordinary encoded value in encrypted form.
A setting may become secret later, or stop being secret, so both forms can always be read.

Nothing here unpickles data or imports code.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from django.core.exceptions import ValidationError

from .. import schema  # submodules load on first use, not when settings.py is imported
from ..exceptions import SchemaError, noop
from .declared_type import DeclaredType, T
from .masking import MASK
from .strict_json import (
    ROLLOUT,
    UnreadableValue,
    has_translation,
    parse_cases,
    parse_json,
    parse_typed,
    plain_value,
    require_json,
    require_known_form,
    salt_in,
    typed_text,
)


class Codec(DeclaredType[T]):
    """The part of `Setting` that encodes and decodes its values."""

    # -- strings

    def encode(self, value: Any) -> str:
        """Encode a cleaned value for the log. Raises SchemaError if it has not been cleaned.

        A secret's encoding differs on each call. To compare two values, use `encode_plain`.
        """
        return self.seal(self.encode_plain(value))

    def encode_plain(self, value: Any) -> str:
        """Like `encode`, without encryption. A secret's plaintext must not leave the process."""
        return self._round_trip(value)[1]

    def seal(self, text: str) -> str:
        """Encrypt the encoded value if the setting is secret. Raises SchemaError without a key."""
        return schema.encryption.sealed(text) if self.secret else text

    def _round_trip(self, value: Any) -> tuple[T, str]:
        """Return the value as every reader will decode it, and its unencrypted encoding."""
        raw = self.to_json(value)
        require_json([raw])  # as deeply nested as in the encoded value
        text = typed_text(self.kind.stored, raw)
        return self._decode_plain(text), text

    def decode(self, text: str) -> T:
        """Decode an encoded value, ignoring conditions. Raises only SchemaError."""
        from ..state_machine import inner_texts, is_off  # noqa: PLC0415 - not with settings.py

        if is_off(text):
            meanwhile = inner_texts(text)[1]
            if self.kind.stored == "bool":
                return cast("T", False)  # noqa: FBT003 - the value
            return self.default if meanwhile is None else self.decode(meanwhile)
        return self._decode_plain(text)

    def _decode_plain(self, text: str) -> T:
        """Decode an encoded value that is not switched off."""
        token = schema.encryption.token_of(text)
        if token is None and not self.secret:
            return self.default if self._keeps_default(text) else self.load(*parse_typed(text))
        plain = text if token is None else schema.encryption.decrypt(token)
        try:
            return self.load(*parse_typed(plain))
        except SchemaError:
            problem = noop("holds a secret that cannot be read as %(kind)s")
            # Drop the cause, because it may contain the secret.
            raise SchemaError(problem, kind=self.kind_name) from None

    def decode_given(self, text: str) -> T | schema.Conditional:
        """Decode a value together with its conditions, so that it can be shown or set again.

        The encoded value may come from a file or the history. An encrypted value is accepted only
        if the setting is secret. Otherwise anybody who has a ciphertext could reveal it by storing
        it in another setting. For a setting that is switched off, this returns the value that
        resuming restores.
        """
        from ..state_machine import inner_texts, is_off  # noqa: PLC0415 - not with settings.py

        if is_off(text):
            kept = inner_texts(text)[0]
            return self.default if kept is None else self.decode_given(kept)
        require_known_form(text)
        if self.secret:  # a secret has no conditions
            return self.decode(text)
        if schema.encryption.token_of(text) is not None:
            raise SchemaError(noop("is encrypted, and the setting is not a secret; set it by hand"))
        stored, raw, cases = parse_cases(text)
        value = self.default if self._keeps_default(text) else self.load(stored, raw)
        if not cases:
            return value
        pairs = [(str(condition), self.load(stored, raw)) for condition, raw in cases]
        return schema.Conditional(value, pairs, salt_in(text))

    def _keeps_default(self, text: str) -> bool:
        """Whether the encoded value is a roll-out that started from a translated default.

        The encoded value contains that default in one language only, so readers must use the
        declared default instead.
        """
        if f'"{ROLLOUT}":' not in str(text) or not has_translation(self.default):
            return False
        content = parse_json(text)
        rollout = content.get(ROLLOUT) if isinstance(content, dict) else None
        return isinstance(rollout, dict) and rollout.get("before") is None

    def decode_or_default(self, text: str) -> T:
        """Return what readers get: the decoded value, or the default if decoding fails."""
        try:
            return self.decode(text)
        except SchemaError:
            return self.default

    def can_decode(self, text: str) -> bool:
        """Whether readers get the stored value, and not the default."""
        try:
            self.decode(text)
        except SchemaError:
            return False
        return True

    def needs_rewriting(self, text: str) -> bool:
        """Whether the value must be encrypted, encrypted with the first key, or decrypted.

        Raises SchemaError if no key decrypts it.
        """
        is_encrypted = schema.encryption.token_of(text) is not None
        return schema.needs_reencryption(text) or is_encrypted != self.secret

    def load(self, stored: object, raw: Any) -> T:
        """Decode the JSON of one value that was stored as this type. Raises SchemaError."""
        load = self.kind.reads.get(stored) if isinstance(stored, str) else None
        if load is None:
            raise SchemaError(
                noop("was stored as %(stored)r, which cannot be read as %(kind)s"),
                stored=stored,
                kind=self.kind_name,
            )
        if raw is None and self.nullable:
            return cast("T", None)
        return cast("T", self._convert(load, raw))

    # -- JSON

    def to_json(self, value: Any) -> Any:
        """Return the value's JSON form in the log: a decimal is a string, a timedelta microseconds.

        A conditional value becomes {"value": ..., "when": [{"if": "staff", "value": ...}]}.
        """
        if isinstance(value, schema.Conditional):
            when = [
                {"if": text, "value": self.to_json(case_value)} for text, case_value in value.cases
            ]
            return {"value": self.to_json(value.value), "when": when}
        if isinstance(value, UnreadableValue):
            return MASK if value.is_masked else value.raw
        return None if value is None else self._convert(self.kind.dump, plain_value(value))

    def to_stored_json(self, value: Any) -> Any:
        """Like `to_json`, for the value of a rule. An unreadable one stays as it was stored."""
        return value.raw if isinstance(value, UnreadableValue) else self.to_json(value)

    def _convert(self, convert: Callable[[Any], Any], value: Any) -> Any:
        try:
            return convert(value)
        except (ArithmeticError, AttributeError, TypeError, ValidationError, ValueError) as error:
            raise SchemaError(noop("is not a valid %(kind)s"), kind=self.kind_name) from error
