"""What is within our limits can be saved, although its form is beyond those of Django."""

import html
import json
import re
from urllib.parse import urlencode

import pytest
from django.test import RequestFactory

from raft_config import Conditional, config
from raft_config.admin.posting import large_forms
from raft_config.history.states import current_state

from .conftest import EDIT, LIMIT, text_of

NOTE = f"{EDIT}?name=NOTE"


def as_a_browser(editor, url, data):
    """The test client would send the form as one with files."""
    return editor.client.post(url, urlencode(data), "application/x-www-form-urlencoded")


@pytest.mark.parametrize(
    "limit", [{"DATA_UPLOAD_MAX_NUMBER_FIELDS": 3}, {"DATA_UPLOAD_MAX_MEMORY_SIZE": 99}], ids=str
)
def test_form_beyond_the_limit_of_the_site_is_read_for_staff_only(editor, settings, client, limit):
    form = editor.form(NOTE) | {"value-NOTE": "東京 & +"}
    for name, value in limit.items():
        setattr(settings, name, value)
    stranger = client.post(NOTE, urlencode(form), "application/x-www-form-urlencoded")
    for refused in (stranger, editor.client.post(NOTE, form)):
        assert refused.status_code == 413
        assert re.search(r"the limit is (3 fields|1000 fields and 99\sbytes)", text_of(refused))
    assert as_a_browser(editor, NOTE, form).status_code == 302
    assert config.NOTE == "東京 & +"


def test_our_own_limit_is_named_by_the_page_and_to_its_script(editor, settings, monkeypatch):
    form = editor.form(NOTE) | {"value-NOTE": "a"}
    settings.DATA_UPLOAD_MAX_NUMBER_FIELDS, settings.DATA_UPLOAD_MAX_MEMORY_SIZE = 3, None
    monkeypatch.setattr(large_forms, "MAX_FIELDS", len(form))
    refused = as_a_browser(editor, NOTE, form | {"one": "more"})
    assert f"the limit is {len(form)} fields and ∞" in text_of(refused)
    told = re.search(r'data-raft-limits="(.*?)"', refused.content.decode())[1]
    limits = json.loads(html.unescape(told))
    assert (limits["plain"]["fields"], limits["multipart"]["fields"]) == (len(form), 3)
    assert as_a_browser(editor, NOTE, form).status_code == 302

    settings.DATA_UPLOAD_MAX_MEMORY_SIZE = 99
    monkeypatch.setattr(large_forms, "VALUES_IN_A_FORM", 1)
    assert "512.0 KB" in text_of(as_a_browser(editor, NOTE, form | {"value-NOTE": "a" * 2**19}))


@pytest.mark.slow
def test_largest_japanese_text_can_be_edited(editor):
    config.NOTE = text = "語" * (511 * 1024 // 3)
    form = editor.form(NOTE) | {"value-NOTE": f"日{text[1:]}"}
    assert as_a_browser(editor, NOTE, form).status_code == 302
    assert f"日{text[1:]}" == config.NOTE


@pytest.mark.long
def test_thousand_rules_can_be_edited(editor):
    config.LIMIT = Conditional(1, {f"user is u{number}": number for number in range(1000)})
    form = editor.form(LIMIT) | {"then-999": "5"}
    assert as_a_browser(editor, LIMIT, form).status_code == 302
    assert current_state("LIMIT").cases[998:] == (("user is u998", 998), ("user is u999", 5))


def test_site_without_one_of_the_limits_keeps_the_other(settings):
    settings.DATA_UPLOAD_MAX_NUMBER_FIELDS, settings.DATA_UPLOAD_MAX_MEMORY_SIZE = None, 9
    request = RequestFactory().post("/", "a=1234&b=5678", "application/x-www-form-urlencoded")
    assert large_forms.read_form(request, is_trusted=True) is None
    assert request.POST.dict() == {"a": "1234", "b": "5678"}
    assert re.search(r"∞ fields and 9\sbytes", large_forms.Limit(None, 9).message)


def test_site_without_a_size_limit_reads_a_form_with_many_fields(settings, rf):
    settings.DATA_UPLOAD_MAX_NUMBER_FIELDS = 1
    settings.DATA_UPLOAD_MAX_MEMORY_SIZE = None
    request = rf.post("/", "a=1&b=2", "application/x-www-form-urlencoded")
    assert large_forms.read_form(request, is_trusted=True) is None
    assert request.POST.dict() == {"a": "1", "b": "2"}
