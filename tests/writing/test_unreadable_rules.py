"""A new value cannot keep rules that were stored with another type, and says so."""

import io

from django.core.management import call_command

from raft_config import Conditional, Setting, config


def test_new_value_says_that_it_drops_unreadable_rules(settings, tmp_path, transactional_db):
    as_text = {"SETTINGS": {"IDS": Setting("")}, "VERSION_FILE": str(tmp_path / "version")}
    settings.RAFT_CONFIG = as_text
    config.IDS = Conditional("1, n/a", {"staff": "2"})
    settings.RAFT_CONFIG = as_text | {"SETTINGS": {"IDS": Setting([], type=list[int])}}

    def set_ids(text):
        output = io.StringIO()
        call_command("raft_config", "set", "IDS", text, stdout=output, stderr=output)
        return output.getvalue()

    assert "does not keep its rules" in set_ids("1")
    assert "does not keep its rules" not in set_ids("2")
