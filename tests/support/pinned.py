"""Compares JSON with what an earlier release wrote; a later one may add fields."""

import json


def without_later_fields(written, pinned):
    """The text `written`, with only the keys that `pinned` has too."""
    return json.dumps(_common(json.loads(written), json.loads(pinned)), separators=(",", ":"))


def _common(found, pinned):
    if isinstance(found, dict) and isinstance(pinned, dict):
        return {
            name: _common(value, pinned[name]) for name, value in found.items() if name in pinned
        }
    if isinstance(found, list) and isinstance(pinned, list):
        return [_common(*pair) for pair in zip(found, pinned, strict=True)]
    return found
