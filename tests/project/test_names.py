"""A name means one thing in the whole package."""

import re
from collections import Counter
from pathlib import Path

import raft_config

PACKAGE = Path(raft_config.__file__).parent


def test_no_two_modules_define_a_public_class_of_the_same_name():
    counts = Counter()
    for path in PACKAGE.rglob("*.py"):
        # A model is the row of the class that has its name. Django prescribes the other names.
        if path.name != "models.py" and path.parent.name not in ("commands", "migrations"):
            counts.update(re.findall(r"^class ([A-Z]\w*)", path.read_text("utf-8"), re.MULTILINE))
    assert counts["Setting"] == 1
    assert [name for name, count in counts.items() if count > 1] == []
