"""The annotations of `raft_config stubs`. `tests/project/test_typing.py` runs mypy on them."""

import datetime as dt
import enum
from http import HTTPStatus

import pytest

from raft_config.schema import Setting
from raft_config.schema.type_stubs import stubs


def local_enum():
    class Hidden(enum.Enum):
        ONE = 1

    return Hidden.ONE


@pytest.mark.parametrize(
    ("setting", "annotation"),
    [
        (Setting(None, type=int), "int | None"),
        (Setting(None, type="json"), "Any"),
        (Setting(HTTPStatus.OK), "http.HTTPStatus"),
        (Setting([HTTPStatus.OK]), "list[http.HTTPStatus]"),
        (Setting(local_enum()), "Any"),
        (Setting([], type=list[dt.date]), "list[datetime.date]"),
        (Setting({}, type=dict[str, dt.date]), "dict[str, datetime.date]"),
        (Setting([], choices=[(1, "One")]), "list[int]"),
        (Setting([], choices=[(1, "One"), ("a", "A")]), "list[Any]"),
        (Setting(None, type="choices", choices=list), "list[Any] | None"),
    ],
)
def test_setting_has_the_type_of_its_values(set_raft_config, setting, annotation):
    set_raft_config(SETTINGS={"ONE": setting})
    assert f"    ONE: {annotation}" in stubs().splitlines()


def test_help_text_is_the_docstring(set_raft_config):
    set_raft_config(SETTINGS={"ONE": Setting(1, "How many")})
    assert "    ONE: int\n    'How many'\n" in stubs()
