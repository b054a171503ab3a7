"""A dump of the database that Django's `loaddata` loads into a node with other values."""

import pytest
from django.core.management import CommandError, call_command

from raft_config import config
from raft_config.cluster.report.finding_types import Level
from raft_config.cluster.report.verify import verify
from raft_config.conf import get_config
from raft_config.models import Change, Node, StoredValue
from raft_config.schema import Setting, declared
from raft_config.storage.local.version_file import VersionFile

from ...support.peers import elect, put
from ...support.single_node import let_a_second_pass

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture(autouse=True)
def configured(set_raft_config, tmp_path):
    set_raft_config(
        SETTINGS={"LIMIT": Setting(10), "GREETING": Setting("")},
        VERSION_FILE=str(tmp_path / "version"),
    )


@pytest.fixture
def dump(tmp_path):
    """The path of a dump; `dumpdata` has written the present state to it when this is called."""

    def write():
        path = str(tmp_path / "dump.json")
        call_command("dumpdata", "raft_config", output=path, verbosity=0)
        return path

    return write


def test_dump_replaces_values_and_history_as_a_whole(node, dump):
    config.set("LIMIT", 20, comment="in the dump")
    path = dump()
    call_command("flush", interactive=False, verbosity=0)
    for limit in (30, 40, 50):
        config.update({"LIMIT": limit, "GREETING": "not in the dump"})
    other_process = VersionFile(get_config())
    seen = other_process.token()

    call_command("loaddata", path, verbosity=0)

    assert other_process.token() != seen
    assert config.LIMIT == 20
    assert [row.name for row in StoredValue.objects.all()] == ["LIMIT"]
    assert [change.comment for change in Change.objects.all()] == ["in the dump"]
    config.set("LIMIT", 60)
    assert {finding.level for finding in verify(node, query_peers=False)} == {Level.OK}


def test_node_that_a_dump_was_made_of_may_go_on_beside_the_one_that_loaded_it(node, dump):
    """Production and staging on one machine, for example: they must not share their files."""
    path, before = dump(), node.state.incarnation
    call_command("loaddata", path, verbosity=0)
    assert node.state.incarnation != before


def test_member_of_a_cluster_refuses_a_dump_of_its_tables(one_of_three, dump):
    """The others rely on what it has stored, and a dump would take that away."""
    elect(one_of_three)
    path = dump()
    one_of_three.propose([put("X", "1")], timeout_seconds=20)
    with pytest.raises(CommandError, match="--exclude raft_config"):
        call_command("loaddata", path, verbosity=0)
    assert one_of_three.storage.values(["X"])["X"].text == "1"
    call_command("loaddata", path, exclude=["raft_config"], verbosity=0)


@pytest.mark.slow
def test_member_whose_database_is_loaded_into_an_empty_one_stays_the_same(one_of_three, dump):
    """The others know it by its incarnation."""
    elect(one_of_three)
    one_of_three.close()  # a late reply of a peer would create the row again
    path, before = dump(), one_of_three.state.incarnation
    call_command("flush", interactive=False, verbosity=0)
    call_command("loaddata", path, verbosity=0)
    assert Node.objects.get().incarnation == before


def test_tables_replaced_by_another_program_are_read_anew_at_the_same_index(node):
    """A dump that `psql` or `sqlite3` puts back tells nobody, and may end at the same index."""
    config.set("LIMIT", 20)
    assert config.LIMIT == 20
    StoredValue.objects.update(text=declared()["LIMIT"].encode(30))
    Node.objects.update(values_hash=30)
    let_a_second_pass()
    assert config.LIMIT == 30
