"""The catalogues of `raft_config/locale`: update them, and list what is missing or wrong.

    python -m tools.messages           update and compile them, list what is missing
    python -m tools.messages --check   change nothing; 1 if a translation is broken

A text without a translation is shown in English, so it fails nothing. A translation that lost a
placeholder, or that was not compiled, does.

Django's `makemessages` does the first, with the programs of GNU gettext. They are not installed
everywhere, and what is in the catalogues should not depend on it; so the texts are found with
Python's own parser and Django's, and files are read and written by polib. Line numbers are left
out: they would change with every commit.
"""

from __future__ import annotations

import ast
import difflib
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import polib  # type: ignore[import-untyped] # one file, without types
from django.utils.translation.template import templatize

PACKAGE = Path(__file__).resolve().parent.parent / "raft_config"
PLURALS = {
    "de": "nplurals=2; plural=(n != 1);",
    "es": "nplurals=2; plural=(n != 1);",
    "fr": "nplurals=2; plural=(n > 1);",
    "ja": "nplurals=1; plural=0;",
}
"""The languages, and how each counts."""

SINGLE = frozenset({"_", "gettext", "gettext_lazy", "gettext_noop", "noop"})
PLURAL = frozenset({"ngettext", "ngettext_lazy"})
IN_TEMPLATE = re.compile(
    r"""\b(_|n?gettext)\(\s*u?('(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")"""
    r"""(?:\s*,\s*u?('(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"))?"""
)
PLACEHOLDER = re.compile(r"%\(\w+\)[a-z]|%[a-z%]|\{\w*\}")


@dataclass(frozen=True, order=True)
class Text:
    """What is to be translated, and how it reads for many; the same for "" if it does not count."""

    one: str
    many: str = ""


# -- what the package says


def texts() -> dict[Text, list[str]]:
    """Every text of the package, and the files in which it stands."""
    found: dict[Text, list[str]] = {}
    for path in sorted(PACKAGE.rglob("*")):
        if path.suffix in (".py", ".html"):
            said = _in_python if path.suffix == ".py" else in_template
            for text in said(path.read_text("utf-8")):
                found.setdefault(text, []).append(path.relative_to(PACKAGE).as_posix())
    return found


def _in_python(source: str) -> Iterator[Text]:
    for node in ast.walk(ast.parse(source)):
        if not isinstance(node, ast.Call):
            continue
        name = getattr(node.func, "id", "")
        wanted = 1 if name in SINGLE else 2 if name in PLURAL else 0
        words = [
            str(argument.value)
            for argument in node.args[:wanted]
            if isinstance(argument, ast.Constant)
        ]
        if wanted and len(words) == wanted:
            yield Text(*words)


def in_template(source: str) -> Iterator[Text]:
    """The texts of a template that are marked for translation."""
    for name, one, many in IN_TEMPLATE.findall(templatize(source)):
        counts = name == "ngettext"
        yield Text(ast.literal_eval(one), ast.literal_eval(many) if counts else "")


# -- the catalogues


def catalogue(language: str) -> Path:
    """Where one is."""
    return PACKAGE / "locale" / language / "LC_MESSAGES" / "django.po"


def load(language: str) -> polib.POFile:
    """One, as it is; empty if there is none yet."""
    path = catalogue(language)
    return polib.pofile(str(path)) if path.exists() else polib.POFile()


def update(language: str) -> None:
    """Add new texts, remove unused ones, and compile."""
    old = {Text(entry.msgid, entry.msgid_plural): entry for entry in load(language)}
    wanted = texts()
    unused = {message.one: entry for message, entry in old.items() if message not in wanted}
    new = polib.POFile(wrapwidth=100)
    new.metadata = {
        "Project-Id-Version": "raft_config",
        "Language": language,
        "MIME-Version": "1.0",
        "Content-Type": "text/plain; charset=UTF-8",
        "Content-Transfer-Encoding": "8bit",
        "Plural-Forms": PLURALS[language],
    }
    for text, files in sorted(wanted.items()):
        entry = old.get(text) or _new_entry(text, unused, language)
        entry.occurrences = [(name, "") for name in sorted(set(files))]
        if "%(" in text.one and "python-format" not in entry.flags:
            entry.flags.append("python-format")
        new.append(entry)
    catalogue(language).parent.mkdir(parents=True, exist_ok=True)
    new.save(str(catalogue(language)))
    new.save_as_mofile(str(catalogue(language).with_suffix(".mo")))


def _new_entry(text: Text, unused: dict[str, polib.POEntry], language: str) -> polib.POEntry:
    """An entry for a new text; it proposes the translation of a similar sentence that went."""
    entry = polib.POEntry(msgid=text.one, msgid_plural=text.many)
    if text.many:
        entry.msgstr_plural = dict.fromkeys(range(int(PLURALS[language][9])), "")
        return entry
    for similar in difflib.get_close_matches(text.one, unused, n=1, cutoff=0.6):
        entry.msgstr = unused[similar].msgstr
        entry.previous_msgid = similar
        if entry.msgstr:
            entry.flags.append("fuzzy")
    return entry


def missing(language: str) -> Iterator[str]:
    """The texts that are still shown in English."""
    entries = {Text(entry.msgid, entry.msgid_plural): entry for entry in load(language)}
    for text, files in texts().items():
        if text not in entries or entries[text].fuzzy or not entries[text].translated():
            yield f"not translated: {text.one!r} ({files[0]})"


def problems(language: str) -> Iterator[str]:
    """What is wrong with the translations of one language."""
    found = load(language)
    for entry in found:
        if entry.translated() and not entry.fuzzy:
            yield from _problems_of(entry)
    compiled = catalogue(language).with_suffix(".mo")
    if not compiled.exists() or compiled.read_bytes() != found.to_binary():
        yield "the .mo does not match the .po: run `make messages`"


def _problems_of(entry: polib.POEntry) -> Iterator[str]:
    wanted = {frozenset(PLACEHOLDER.findall(text)) for text in (entry.msgid, entry.msgid_plural)}
    for given in entry.msgstr_plural.values() if entry.msgid_plural else [entry.msgstr]:
        if frozenset(PLACEHOLDER.findall(given)) not in wanted:
            yield f"other placeholders: {entry.msgid!r} -> {given!r}"


def main() -> int:
    """1 if a translation is broken; what is only missing is listed."""
    is_check = "--check" in sys.argv
    wrong = 0
    for language in PLURALS:
        if not is_check:
            update(language)
        found = list(problems(language))
        wrong += len(found)
        for line in [*found, *([] if is_check else missing(language))]:
            sys.stdout.write(f"{language}: {line}\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
