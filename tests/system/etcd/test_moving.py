"""`raft_config move`: there and back, on one node, and what it refuses."""

import io
import json
import time
from datetime import timedelta

import pytest
from django.contrib.auth.models import Group
from django.core.files.base import ContentFile
from django.core.management import CommandError, call_command
from django.utils import timezone

from raft_config import Conditional, config, history, replicate
from raft_config.cluster.operate.engine_migration import plan_to_raft, without_seal
from raft_config.cluster.report.doctor import examine_cluster
from raft_config.conf import ETCD, get_config
from raft_config.exceptions import PeerRejectedError, UnavailableError
from raft_config.models import FileContent
from raft_config.node.node import get_node
from raft_config.schema import Setting
from raft_config.state_machine import SEAL, Command, digest_of, dump_snapshot, load_snapshot
from raft_config.writing.sending.delivery import submit
from tests.app.writing.test_replicate import PATH
from tests.support.peers import put

from .conftest import settings_for
from .server import needs_etcd
from .test_node import OtherNode, forget_everything, text

pytestmark = needs_etcd


@pytest.fixture
def use(transactional_db, shared_etcd, tmp_path, set_raft_config):
    """Restart this node with an engine, or with other settings beside it."""
    given = settings_for(shared_etcd, tmp_path, WRITE_TIMEOUT_SECONDS=2.0)

    def use(engine, **more):
        set_raft_config(given, ENGINE=engine, **more)

    yield use
    get_node().close()


def move(*options):
    out = io.StringIO()
    call_command("raft_config", "move", *options, "--json", stdout=out, stderr=io.StringIO())
    return json.loads(out.getvalue())


def refusal_of(*options):
    with pytest.raises(CommandError) as raised:
        move(*options)
    return str(raised.value), raised.value.returncode


def everything():
    """All that is applied here, but for the traces of moving."""
    state, records = load_snapshot(get_node().storage.snapshot()[1])
    values = {name: value for name, value in state.values.items() if name != SEAL}
    return values, state.scheduled, [record for record in records if record.name != SEAL]


def fill():
    first = config.set("LIMIT", 20, user="kim", comment="before", request_id="first")
    config.set("NAME", "later", apply_at=timezone.now() + timedelta(days=1))
    config.set("LIMIT", 30)
    return first


def test_there_and_back_everything_is_as_it_was(use):
    use("raft")
    first = fill()
    before = everything()
    there = move("--to", "etcd", "--yes")
    assert there["step"] == "move"
    use("etcd")
    assert everything() == before
    assert config.set("LIMIT", 20, request_id="first") == first  # it remembers
    assert config.LIMIT == 30
    config.set("LIMIT", 40)
    in_etcd = everything()
    back = move("--to", "raft", "--yes")
    use("raft")
    assert everything() == in_etcd
    assert config.set("LIMIT", 20, request_id="first") == first
    config.set("LIMIT", 50)
    assert [change.new for change in history.changes(names=["LIMIT"])] == [
        f'{{"type":"int","value":{value}}}' for value in (50, 40, 30, 20)
    ]
    assert back["index"] > there["index"]


def test_files_conditions_and_the_state_of_the_project_move_too(use):
    more = {
        "SETTINGS": {"LIMIT": Setting(10), "TERMS": Setting(None, type="file")},
        "STATE_MACHINES": {"journal": PATH},
    }

    def change(word):
        config.TERMS = ContentFile(word.encode() * 150_000, name="terms.txt")  # several entries
        config.set("LIMIT", Conditional(len(word), {"staff": 99}))
        replicate("journal", {"word": word}, request_id=word)
        return get_node().storage.snapshot()[1]

    def lose_what_is_applied():
        FileContent.objects.all().delete()
        Group.objects.all().delete()

    use("raft", **more)
    before = load_snapshot(change("there"))[0].machines
    move("--to", "etcd", "--yes")
    use("etcd", **more)
    forget_everything()
    lose_what_is_applied()
    get_node().pull()  # as a new node, which has only what is in etcd
    assert load_snapshot(get_node().storage.snapshot()[1])[0].machines == before
    in_etcd = change("back")
    move("--to", "raft", "--yes")
    use("raft", **more)
    assert get_node().storage.snapshot()[1] == in_etcd
    assert replicate("journal", {"word": "there"}, request_id="there") == {"words": ["there"]}
    assert replicate("journal", {"word": "on"}) == {"words": ["there", "back", "on"]}
    assert FileContent.objects.count() == 2


def test_plan_of_the_way_back_counts_no_records_of_the_package(use):
    use("etcd", STATE_MACHINES={"journal": PATH})
    config.set("LIMIT", 20)
    replicate("journal", {"word": "one"})  # this lists the state machine in a record
    assert "The settings (1 in all)" in plan_to_raft(get_node()).text


def test_digest_is_that_of_what_etcd_has(use):
    use("raft")
    fill()
    done = move("--to", "etcd", "--yes")
    use("etcd")
    node = get_node()
    snapshot = node.etcd.read(1).snapshot
    settings = dump_snapshot(*load_snapshot(node.etcd.snapshot_data(snapshot)), only_settings=True)
    assert (snapshot.index, digest_of(settings)) == (done["index"], done["digest"])
    assert node.storage.digest() == (done["index"], done["digest"])


def test_once_sealed_nothing_is_changed_until_the_engine_is_switched(use):
    use("raft")
    fill()
    values = {SEAL: '"etcd"'}
    submit(Command("seal", values))
    with pytest.raises(UnavailableError, match="moving to another engine"):
        config.set("LIMIT", 99, request_id="meanwhile")
    assert config.LIMIT == 30
    move("--to", "etcd", "--yes")
    use("etcd")
    assert config.LIMIT == 30
    config.set("LIMIT", 99, request_id="meanwhile")
    assert config.LIMIT == 99


def test_move_may_be_cancelled_before_anything_is_in_etcd(use):
    use("raft")
    fill()
    config.set("NAME", "soon", apply_at=timezone.now() + timedelta(seconds=0.2))
    submit(Command("seal", {SEAL: '"etcd"'}))
    assert refusal_of("--cancel", "--dry-run") == ("--cancel has no dry run.", 2)
    with pytest.raises(UnavailableError, match="moving to another engine"):
        config.set("LIMIT", 99, request_id="meanwhile")
    move("--cancel")
    assert config.set("LIMIT", 99, request_id="meanwhile") > 0
    assert config.LIMIT == 99


def test_what_was_moved_is_not_moved_again_and_not_cancelled(use):
    use("raft")
    fill()
    first = move("--to", "etcd", "--yes")
    again = move("--to", "etcd", "--yes")
    assert (again["step"], again["digest"]) == ("done", first["digest"])
    use("etcd")
    message, code = refusal_of("--cancel")
    assert "were already moved" in message
    assert code == 1


def test_dry_run_changes_nothing(use):
    use("raft")
    fill()
    message = move("--to", "etcd", "--dry-run")
    assert message["step"] == "move"
    assert "(2 in all)" not in message["text"]
    assert "(1 in all)" in message["text"]
    config.set("LIMIT", 31)
    assert ETCD not in get_node().state.configuration.by_id


def test_log_of_somebody_else_is_not_written_over(use, shared_etcd):
    use("etcd")
    config.set("LIMIT", 77)
    other = get_node().etcd
    before = other.read(1)
    forget_everything()
    use("raft", CLUSTER_ID="another", ETCD={**options_of_etcd()})
    fill()
    message, code = refusal_of("--to", "etcd", "--yes")
    assert "were not moved from the cluster of this node" in message
    # It may be this node that was away for too long: first what takes nothing from the others.
    assert 0 < message.find("migrate raft_config zero") < message.find("etcdctl del")
    assert code == 1
    config.set("LIMIT", 31)  # nothing was sealed
    assert other.read(1) == before


def options_of_etcd():
    etcd = get_config().etcd
    return {"ENDPOINTS": list(etcd.endpoints), "PREFIX": etcd.prefix}


def test_engine_is_not_switched_before_the_move(use):
    use("raft")
    fill()
    use("etcd")
    message, code = refusal_of("--to", "etcd", "--yes")
    assert "ENGINE" in message
    assert "'raft'" in message
    assert code == 1


def test_without_etcd_nothing_is_sealed(use):
    use("raft", ETCD={"ENDPOINTS": ["http://127.0.0.1:1"]})
    fill()
    message, code = refusal_of("--to", "etcd", "--yes")
    assert "etcdctl endpoint health" in message
    assert code == 3
    config.set("LIMIT", 31)


def test_where_etcd_is_has_to_be_written_first(use, set_raft_config):
    use("raft", ETCD={"ENDPOINTS": ["http://127.0.0.1:1"]})
    set_raft_config(SETTINGS={})
    assert 'RAFT_CONFIG["ETCD"]' in refusal_of("--to", "etcd", "--yes")[0]


def test_log_in_etcd_does_not_end_before_what_came_last(use):
    use("etcd")
    fill()
    node = get_node()
    state, data = node.storage.snapshot()
    other = OtherNode(node)
    other.write(put("LIMIT", text(77)))
    generation = state.configuration.generation
    assert not node.etcd.move_away(generation, state.last_applied, data, "new", ["a"])
    assert node.etcd.moved() is None
    move("--to", "raft", "--yes")
    use("raft")
    assert config.LIMIT == 77


def test_after_the_log_in_etcd_has_ended_nothing_is_written_there(use):
    use("etcd")
    fill()
    node = get_node()
    stale = type(node.etcd)(node.etcd.client, node.etcd.prefix)
    generation = node.state.configuration.generation
    tail = stale.read(1).tail
    move("--to", "raft", "--yes")
    with pytest.raises(UnavailableError, match="moved from etcd to another engine"):
        stale.append([b"late"], generation, after=tail)
    assert stale.read(1).tail == tail


def test_node_still_on_etcd_reads_nothing_linearizable_after_its_log_has_ended(use):
    """Those that were moved may have changed it already."""
    use("etcd")
    fill()
    node = get_node()
    state, data = node.storage.snapshot()
    generation = state.configuration.generation
    assert node.etcd.move_away(generation, state.last_applied, data, "new", ["a"])
    with pytest.raises(UnavailableError, match="moved from etcd to another engine"):
        config.read("LIMIT", consistency="linearizable")
    assert config.LIMIT == 30


def test_second_node_without_peers_makes_no_cluster_of_its_own(use):
    use("etcd")
    fill()
    move("--to", "raft", "--yes")
    forget_everything()
    use("etcd", NODE_ID="b")
    get_node().pull()
    message, code = refusal_of("--to", "raft", "--yes")
    assert "moved to a cluster of a, but PEERS of this node names b" in message
    assert code == 1
    assert ETCD in get_node().state.configuration.by_id


def test_driver_that_still_runs_with_etcd_lets_a_moved_node_be(use):
    use("etcd")
    fill()
    move("--to", "raft", "--yes")
    before = get_node().state
    get_node().clock = lambda: time.time() + 60.0
    get_node().run_for(0.5)
    assert get_node().state == before


def test_what_etcd_has_lost_is_brought_back_by_a_node(use):
    use("etcd")
    fill()
    before = everything()
    node = get_node()
    node.etcd._txn([], [node.etcd._delete("", "~")])
    with pytest.raises((UnavailableError, PeerRejectedError), match="move --to etcd"):
        node.pull()
    message, code = refusal_of("--to", "etcd", "--yes")
    assert "bring back what this node has" in message
    assert code == 2
    assert (
        move("--to", "etcd", "--confirm", "bring back what this node has")["step"] == "bring back"
    )
    assert everything() == before
    config.set("LIMIT", 40)
    assert config.LIMIT == 40


def test_move_that_only_repairs_does_not_ask_for_a_restart(use):
    use("etcd")
    fill()
    out = io.StringIO()
    call_command("raft_config", "move", "--to", "etcd", stdout=out)
    assert out.getvalue().endswith("compare the digests.\n")


def test_remedy_for_a_restored_etcd_does_what_it_says(use):
    use("etcd")
    fill()
    before = everything()
    node = get_node()
    log = node.etcd
    log._txn([], [log._put("tail", b"2"), log._delete("log/" + 19 * "0" + "3", "log0")])
    with pytest.raises(PeerRejectedError) as raised:
        node.pull()
    assert f"etcdctl del --prefix {log.prefix}/ && manage.py raft_config move" in str(raised.value)
    log._txn([], [log._delete("", "~")])
    assert move("--to", "etcd", "--confirm", "bring back what this node has")["index"] == 4
    node.pull()
    assert everything() == before


def test_what_was_refused_meanwhile_is_not_remembered():
    sealed = (
        b'{"answered":{"a":[2,[]],"b":[3,["raft_config:engine"]]},"format":1,"history":[],'
        b'"scheduled":[],"values":{"raft_config:engine":["\\"etcd\\"",2],"A":["1",1]}}'
    )
    assert without_seal(sealed) == (
        b'{"answered":{"a":[2,[]]},"format":1,"history":[],"scheduled":[],"values":{"A":["1",1]}}'
    )


def test_restored_etcd_takes_no_change_and_is_reported(use):
    """The change would get an index that is applied here already, and never take effect."""
    use("etcd")
    fill()
    log = get_node().etcd
    log._txn([], [log._put("tail", b"2"), log._delete("log/" + 19 * "0" + "3", "log0")])
    with pytest.raises(PeerRejectedError, match="has lost entries"):
        config.set("LIMIT", 40)
    assert log.read(1).tail == 2
    assert "has lost entries" in examine_cluster(get_node())[-1].text
