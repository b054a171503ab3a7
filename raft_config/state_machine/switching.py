"""How a setting is stored while it is switched off for everybody.

Its encoded value then wraps two ordinary encoded values. In both, null means the default:

    held        restored on resume. Every change is written here, so no change turns the setting on.
    meanwhile   in force while the setting is off, without its conditions; a flag is false instead.
                Only an immediate, permanent change replaces it.

Switching keeps the index of the value, so a temporary value still ends. If the temporary value is
also in `meanwhile`, the leader ends it there with a separate change (`node.upkeep`).
"""

from __future__ import annotations

import json

_OFF = '{"held":'


def is_off(text: object) -> bool:
    """Whether the encoded value is that of a setting that is switched off."""
    return isinstance(text, str) and text.startswith(_OFF)


def off_text(kept: str | None, meanwhile: str | None) -> str:
    content = {"held": kept, "meanwhile": meanwhile}
    return json.dumps(content, separators=(",", ":"), ensure_ascii=False)


def inner_texts(text: str | None) -> tuple[str | None, str | None]:
    """Return (`held`, `meanwhile`). For a setting that is on, both are its encoded value."""
    if text is None or not is_off(text):
        return text, text
    content = json.loads(text)
    return content["held"], content["meanwhile"]


def kept_text(text: str | None) -> str | None:
    """The encoded value that the setting has when it is on."""
    return inner_texts(text)[0]


def changed_text(before: str | None, new: str | None, *, is_direct: bool) -> str | None:
    """The string to store after a change to `new`. `is_direct` means immediate and permanent."""
    if not is_off(before):
        return new
    if is_direct:
        return off_text(new, new)
    _kept, meanwhile = inner_texts(before)
    return off_text(new, meanwhile)


def switched_text(text: str | None, *, off: bool) -> str | None:
    """What is stored after switching off, or after resuming."""
    return off_text(*inner_texts(text)) if off else kept_text(text)
