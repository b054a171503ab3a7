"""What people read, in their language, and the tool that keeps the catalogues."""

from __future__ import annotations

import logging

import polib
import pytest
from django.core.exceptions import ValidationError
from django.utils import translation

from raft_config import exceptions
from raft_config.conf.translation import localized_message
from raft_config.schema import Setting
from tools import messages

from ..app.cli.conftest import run


@pytest.fixture
def package(tmp_path, monkeypatch):
    """A package of one module and one template, with one catalogue of its own."""
    (tmp_path / "said.py").write_text('_("Saved %(name)s.")\nngettext("%d node", "%d nodes", n)')
    (tmp_path / "page.html").write_text(
        "{% load i18n %}{% translate 'Nothing.' %}"
        "{% blocktranslate %}By {{ user }}{% endblocktranslate %}"
    )
    monkeypatch.setattr(messages, "PACKAGE", tmp_path)
    messages.update("de")
    return tmp_path


def translate(**by_id):
    """Write translations into the catalogue, and compile it."""
    found = messages.load("de")
    for entry in found:
        if entry.msgid in by_id:
            entry.msgstr = by_id[entry.msgid]
        if entry.msgid_plural:
            entry.msgstr_plural = {0: "%d Knoten", 1: "%d Knoten"}
    found.save()
    messages.update("de")


TRANSLATED = {
    "Saved %(name)s.": "%(name)s gesichert.",
    "Nothing.": "Nichts.",
    "By %(user)s": "Von %(user)s",
}


def test_text_without_a_translation_is_listed_and_is_no_problem(package):
    assert len(list(messages.missing("de"))) == 4
    assert list(messages.problems("de")) == []
    translate(**TRANSLATED)
    assert list(messages.missing("de")) == []
    assert list(messages.problems("de")) == []


def test_changed_sentence_keeps_its_old_translation_as_a_proposal(package):
    translate(**TRANSLATED)
    (package / "page.html").write_text("{% load i18n %}{% translate 'Nothing!' %}")
    messages.update("de")
    assert list(messages.missing("de")) == ["not translated: 'Nothing!' (page.html)"]
    proposed = messages.load("de").find("Nothing!")
    assert (proposed.msgstr, proposed.fuzzy, proposed.previous_msgid) == (
        "Nichts.",
        True,
        "Nothing.",
    )


def test_placeholder_that_was_lost_or_misspelt_is_a_problem(package):
    translate(**TRANSLATED | {"Saved %(name)s.": "%(Name)s gesichert."})
    (problem,) = messages.problems("de")
    assert problem.startswith("other placeholders: 'Saved %(name)s.'")


def test_translation_that_was_not_compiled_is_a_problem(package):
    translate(**TRANSLATED)
    found = messages.load("de")
    found.find("Nothing.").msgstr = "Gar nichts."
    found.save()
    (problem,) = messages.problems("de")
    assert problem.startswith("the .mo does not match the .po")


@pytest.mark.parametrize("language", messages.PLURALS)
def test_error_is_reported_in_the_language_of_the_reader_and_logged_in_english(language, caplog):
    error = exceptions.NotLeaderError("b", 7)
    with translation.override(language):
        said = localized_message(error)
        logging.getLogger("raft_config").warning("%s", error)
    assert "b" in said
    assert "7" in said
    assert said != str(error)
    assert caplog.messages == ["Node b leads term 7; send the change there."]


def test_text_of_a_peer_is_reported_as_it_came():
    with translation.override("de"):
        assert localized_message(exceptions.PeerRejectedError("100 % of it")) == "100 % of it"
        assert localized_message(exceptions.RaftConfigError()) == ""
        assert localized_message(KeyError("x")) == "'x'"


def test_what_is_wrong_with_a_value_is_one_sentence_of_one_language():
    with translation.override("fr"):
        with pytest.raises(ValidationError) as caught:
            Setting(1).clean([])
        assert caught.value.messages == ["La valeur doit être de type int, pas list."]


@pytest.mark.django_db(transaction=True)
def test_command_line_speaks_the_language_of_the_project():
    with translation.override("ja"):
        ended = run("get", "NO_SUCH")
    assert ended.error.startswith("設定 NO_SUCH はありません。")


@pytest.mark.parametrize("language", messages.PLURALS)
def test_catalogue_counts_as_its_language_does(language):
    found = polib.pofile(str(messages.catalogue(language)))
    assert found.metadata["Plural-Forms"] == messages.PLURALS[language]
    with translation.override(language):
        one, many = (
            translation.ngettext("%d other setting", "%d other settings", n) for n in (1, 2)
        )
    assert (one == many) == (language == "ja")
