"""The declarations that `import_constance` and `import_waffle` print."""

from __future__ import annotations

from raft_config.management.cli.copied_values import declarations_to_paste


def test_pasted_declarations_keep_what_the_project_has(settings):
    before = settings.RAFT_CONFIG
    lines = declarations_to_paste({"SETTINGS": "THEIRS", "FIELDS": "{}"})
    module = {"RAFT_CONFIG": before, "THEIRS": {"NEW": (1, ""), "TAX": (2, "")}}
    exec("\n".join(lines), module)  # noqa: S102 - as the project's settings would
    declared = {**before["SETTINGS"], "NEW": (1, "")}
    assert module["RAFT_CONFIG"] == {**before, "SETTINGS": declared, "FIELDS": {}}
