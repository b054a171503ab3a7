"""docs/approval.md runs from top to bottom."""

from raft_config import config

from ..cli.test_pages import Shell, require_same, sessions
from ..test_docs import blocks, run


def test_page_runs_from_top_to_bottom(bob, deploy):
    names, shell = {}, Shell(lambda _text: None)
    for where, language, text in blocks("docs/approval.md"):
        if language == "python":
            run(where, text, names)
            deploy(names["RAFT_CONFIG"]["SETTINGS"])
            continue
        for command, expected in sessions("approval.md"):
            require_same(command, expected, shell(command))
    assert config.PRICE == 15
