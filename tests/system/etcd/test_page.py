"""docs/cluster/etcd.md runs as it stands, from top to bottom, on an etcd of the tests."""

import re
from pathlib import Path

from django.core.checks import run_checks

from raft_config.node.node import get_node
from tests.app.cli.test_pages import Shell, require_same

from .server import needs_etcd
from .test_node import forget_everything

pytestmark = needs_etcd

PAGE = Path(__file__).resolve().parents[3] / "docs/cluster/etcd.md"
BLOCK = re.compile(
    r"(?:^<!-- given: (.*?) -->\n)?^```(python|console)\n(.*?)^```", re.MULTILINE | re.DOTALL
)


def test_page_runs_from_top_to_bottom(set_raft_config, transactional_db, shared_etcd, tmp_path):
    """`given` says which keys of RAFT_CONFIG the reader has changed before a session."""
    names = {}
    shell = Shell(lambda _: None)
    (_, _, declared), *sessions = BLOCK.findall(PAGE.read_text())
    exec(declared, names)  # noqa: S102 - our own page
    config = names["RAFT_CONFIG"] | {"ETCD": {"ENDPOINTS": [shared_etcd.url]}}
    forget_everything()
    assert len(sessions) == 2
    for given, _, session in sessions:
        changed = dict(pair.split("=") for pair in given.split())
        if "CLUSTER_ID" in changed:  # another cluster, of another chapter
            forget_everything()
        config |= changed
        file = tmp_path / f"version {config.get('CLUSTER_ID')}"
        set_raft_config(config, VERSION_FILE=str(file))
        assert [
            message for message in run_checks(tags=["raft_config"]) if message.is_serious()
        ] == []
        for example in re.split(r"^\$ ", session, flags=re.MULTILINE)[1:]:
            command, _, expected = example.partition("\n")
            require_same(command, expected, shell(command))
    get_node().close()
