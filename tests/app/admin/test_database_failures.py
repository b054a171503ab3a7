"""The settings' database fails during a request, and the site's own tables are well."""

from contextlib import contextmanager

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import DatabaseError, OperationalError, ProgrammingError, connection
from django.template.response import TemplateResponse

from raft_config import Conditional, Setting, config, history
from raft_config.admin.posting.unanswered_saves import UNANSWERED
from raft_config.storage.write_faults import is_outage

from ...support.html_forms import read_form
from .conftest import EDIT, LIMIT, LIST, LOOK, changed, moment, text_of


@contextmanager
def our_tables_fail(is_down=lambda: True, error=OperationalError):
    def execute(run, sql, *arguments):
        if "raft_config_" in sql and is_down():
            raise error("server closed the connection unexpectedly")
        return run(sql, *arguments)

    with connection.execute_wrapper(execute):
        yield


def test_the_page_shows_what_was_typed_and_sends_it_again(editor):
    form = changed(editor.form(LOOK), SITE_NAME="<b>Deli", comment="New name")
    with our_tables_fail():
        page = editor.post(LOOK, form, status=503)

    assert "Nothing was stored." in text_of(page)
    assert "SITE_NAME &lt;b&gt;Deli Comment New name" in text_of(page)
    assert "COLOUR" not in text_of(page)
    assert "no-store" in page["Cache-Control"]
    editor.send_again(page)
    assert (config.SITE_NAME, history.changes()[0].comment) == ("<b>Deli", "New name")


def test_a_stored_change_is_never_called_lost_and_is_made_once(editor):
    form = changed(editor.form(LIMIT), LIMIT="30")
    with our_tables_fail(lambda: not connection.in_atomic_block and config.LIMIT == 30):
        first = editor.post(LIMIT, form, status=503)
    with our_tables_fail():
        second = editor.send_again(first, status=503)
        reloaded = editor.post(LIMIT, form, status=503)

    for page in (first, second, reloaded):
        assert "not known yet" in text_of(page)
        assert UNANSWERED in read_form(page.text)
    assert "Saved" in text_of(editor.send_again(second))
    assert len(history.changes()) == 1


def test_the_page_shows_rules_and_times(editor):
    config.set("LIMIT", Conditional(10, [("staff", 20)]))
    form = changed(editor.form(LIMIT), then__0="25", apply_at=moment(days=1))
    with our_tables_fail():
        page = text_of(editor.post(LIMIT, form, status=503))
    assert "25" in page.partition("LIMIT")[2]
    assert "From" in page


def test_the_page_carries_a_secret_without_showing_it(editor, update_raft_config):
    update_raft_config(SETTINGS={"KEY": Setting("", secret=True)})
    url = f"{EDIT}?name=KEY"
    form = changed(editor.form(url), KEY="hunter2")
    with our_tables_fail():
        page = editor.post(url, form, status=503)

    assert b"hunter2" not in page.content
    editor.send_again(page)
    assert config.KEY == "hunter2"


def test_a_preview_that_is_sent_again_is_still_a_preview(editor):
    form = changed(editor.form(LIMIT), LIMIT="30", _preview="1")
    with our_tables_fail():
        page = editor.post(LIMIT, form, status=503)
    editor.send_again(page, status=200)
    assert config.LIMIT == 10


def test_a_file_to_import_has_to_be_chosen_again(editor):
    upload = {"file": SimpleUploadedFile("a.json", b'{"LIMIT": 30}'), "prune": "on"}
    with our_tables_fail():
        page = editor.post(f"{LIST}import/", upload, status=503)
    assert "Choose your files again." in text_of(page)


def test_a_failure_while_the_template_is_rendered_keeps_the_input_too(editor, monkeypatch):
    form = changed(editor.form(LIMIT), LIMIT="30", _preview="1")
    resolve = TemplateResponse.resolve_template

    def fail_for_the_preview(response, name):
        if "database_failure" not in name:
            raise OperationalError
        return resolve(response, name)

    monkeypatch.setattr(TemplateResponse, "resolve_template", fail_for_the_preview)
    page = editor.post(LIMIT, form, status=503)
    assert read_form(page.content.decode())["value-LIMIT"] == "30"


def test_a_page_that_only_reads_says_that_the_database_has_failed(editor, caplog):
    with our_tables_fail():
        assert "A database error occurred." in editor.text(LIST, status=503)
    assert "server closed the connection" in caplog.text


def test_a_bug_in_a_query_keeps_its_traceback(editor):
    with our_tables_fail(error=ProgrammingError), pytest.raises(ProgrammingError):
        editor.get(LIST)


def test_a_missing_table_is_not_reported_as_an_outage():
    with pytest.raises(DatabaseError) as failure, connection.cursor() as cursor:
        cursor.execute("SELECT * FROM raft_config_not_migrated")
    assert not is_outage(failure.value)


def test_the_page_lists_only_settings_that_the_user_may_change(editor, staff):
    form = changed(editor.form(LIST), SITE_NAME="Deli", NOTE="Closed", LIMIT="30")
    changer = staff("change_group_look")
    with our_tables_fail():
        page = changer.post(LIST, form, status=503)
    assert dict(page.context["rows"]) == {"SITE_NAME": "Deli", "NOTE": "Closed"}
