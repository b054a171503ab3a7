"""PEERS decides with whom a node founds a cluster, and never makes two clusters in silence."""

from contextlib import suppress

import pytest

from raft_config import config
from raft_config.checks.database_online import check_peers_are_the_members
from raft_config.cluster.operate import join
from raft_config.cluster.operate.join import join_cluster
from raft_config.cluster.report import overview
from raft_config.conf import get_config
from raft_config.core.events import AddLearner
from raft_config.exceptions import MembershipError, NotLeaderError, PeerSilentError
from raft_config.schema import Setting

from ...support.peers import (
    GENERATION,
    SECRETS,
    URLS,
    Peers,
    adopt,
    append,
    elect,
    eventually,
    from_peer,
    make_node,
)

pytestmark = pytest.mark.django_db(transaction=True)

NO_LOG = {"commit_index": 0, "last_log_index": 0}
IN_USE = {"generation": "another", "members": ("b",), "values_hash": 7}
UNUSED = {"generation": "another", "members": ("b",), "values_hash": 0}


@pytest.fixture
def start(tmp_path, set_raft_config):
    """Start node "a" again and again, with other settings over the same database."""
    running = []

    def start(**settings):
        stop()
        given = {"NODE_ID": "a", "SECRETS": SECRETS, "VERSION_FILE": tmp_path / "version"}
        declared = {"SETTINGS": {"LIMIT": Setting(20)}}
        set_raft_config(given | declared | settings)
        node = adopt(make_node(Peers()))
        node.transport.answers["join"] = lambda **_: {"index": 5}
        node.transport.found = {url: name for name, url in URLS.items()}
        running.append(node)
        return node

    def stop():
        while running:
            running.pop().close()

    yield start
    stop()


def campaigns(node):
    node.clock.skipped += 10.0
    node.tick()
    return node.state.role.name != "follower"


def asked_to_join(node):
    return [call for call in node.transport.calls if call[2] == "join"]


# -- nodes without a log


def test_new_nodes_found_a_cluster_once_all_of_them_have_answered(start):
    node = start(PEERS=URLS)
    node.transport.facts = {"b": NO_LOG, "c": NO_LOG}
    node.transport.down = {"c"}
    join_cluster()
    assert not campaigns(node)
    node.transport.down = set()
    join_cluster()
    assert campaigns(node)


def test_new_nodes_never_found_a_cluster_without_a_silent_one_and_say_so_once(start, caplog):
    caplog.set_level("INFO", "raft_config")
    node = start(PEERS=URLS)
    node.transport.facts = {"b": NO_LOG}
    node.transport.down = {"c"}
    join_cluster()
    for _ in range(3):
        node.clock.skipped += 3600
        assert not campaigns(node)
    assert caplog.text.count("waits for c before it founds a cluster") == 1
    assert "c is down" in caplog.text


FIRST_USES = {
    "status": lambda node: node.state,
    "tick": lambda node: node.tick(),
    "read": lambda node: node.read_index(timeout_seconds=1),
}


@pytest.mark.parametrize("use", FIRST_USES)
def test_new_node_does_not_campaign_because_its_row_took_long_to_create(start, use):
    """Its first deadline then lies so far ahead that the clock seems to have been set back."""
    node = start(PEERS=URLS)
    node.transport.down = {"b", "c"}

    def after_a_wait_for_the_lock():
        node.clock.skipped += node.config.timing.election_timeout_seconds
        return node.first_state()

    node.storage.node_defaults = after_a_wait_for_the_lock
    with suppress(NotLeaderError):
        FIRST_USES[use](node)
    assert (node.state.role.name, node.transport.sent) == ("follower", [])


def test_new_node_pauses_before_it_asks_again_after_a_timeout(start, monkeypatch):
    node = start(PEERS=URLS)
    asked = []

    def time_out(*_):
        asked.append(node.clock())
        node.clock.skipped += node.config.rpc_timeout_seconds
        raise PeerSilentError("No answer.")

    monkeypatch.setattr(node, "describe_member", time_out)
    join_cluster()
    for _ in range(3):
        node.before_founding(node.state)
    assert len(asked) == 2  # each peer once
    node.clock.skipped += join.PAUSE_SECONDS
    node.before_founding(node.state)
    assert len(asked) == 4


def test_new_node_joins_the_cluster_that_a_node_in_peers_has_already(start):
    node = start(PEERS=URLS)
    node.transport.facts = {"b": IN_USE, "c": NO_LOG}
    join_cluster()
    assert not campaigns(node)
    assert node.state.configuration.members == ()
    join_cluster()
    [(member, url, _, payload)] = asked_to_join(node)
    assert (member, url) == ("b", URLS["b"])
    assert payload["incarnation"] == node.state.incarnation


def test_processes_of_a_new_node_that_join_at_once_leave_it_the_database_that_members_know(
    start, monkeypatch
):
    """The slower one gave it another, and the members refused the node for ever."""
    node = start(PEERS=URLS)
    node.transport.facts = {"b": IN_USE, "c": NO_LOG}
    forget_all = join.forget_all

    def let_another_be_faster(*args, **options):
        monkeypatch.undo()
        assert not campaigns(node)
        join_cluster()
        return forget_all(*args, **options)

    monkeypatch.setattr(join, "forget_all", let_another_be_faster)
    join_cluster()
    assert not campaigns(node)
    [(_, _, _, payload)] = asked_to_join(node)
    assert payload["incarnation"] == node.state.incarnation


def test_new_node_follows_an_unused_node_that_joins_another_one_at_the_same_time(start):
    node = start(PEERS=URLS)
    node.transport.facts = {"b": UNUSED, "c": NO_LOG}
    join_cluster()
    assert not campaigns(node)
    node.transport.facts = {"b": NO_LOG, "c": {**IN_USE, "generation": "of c", "members": ("c",)}}
    join_cluster()
    join_cluster()
    assert [call[0] for call in asked_to_join(node)] == ["c"]


def test_node_keeps_waiting_for_the_cluster_that_an_operator_chose_and_says_so(start, caplog):
    node = start(PEERS=URLS)
    join.forget_all(node, "chosen")
    for _ in range(3):
        join_cluster()
    assert node.state.configuration.generation == "chosen"
    assert caplog.text.count("manage.py raft_recover --join URL") == 1


def test_new_node_waits_for_a_silent_one_before_it_joins_one_without_settings(start):
    """The silent one may have the settings, and could not join those two."""
    node = start(PEERS=URLS)
    node.transport.facts, node.transport.down = {"b": UNUSED}, {"c"}
    join_cluster()
    assert not campaigns(node)
    node.clock.skipped += 3600
    assert not campaigns(node)
    assert node.state.configuration.generation == GENERATION
    node.transport.facts["c"], node.transport.down = NO_LOG, set()
    assert not campaigns(node)
    assert node.state.configuration.generation == UNUSED["generation"]


def test_join_may_be_replaced_by_peers_before_the_node_has_joined(start):
    assert start(JOIN="http://x.test/raft", URL=URLS["a"]).state
    node = start(PEERS=URLS)
    node.transport.facts = {"b": IN_USE, "c": NO_LOG}
    join_cluster()
    join_cluster()
    assert asked_to_join(node)


def test_node_whose_database_was_wiped_founds_no_second_cluster_with_another_wiped_one(start):
    node = start(PEERS=URLS)
    node.transport.facts = {"b": NO_LOG, "c": {"generation": GENERATION, "commit_index": 9}}
    join_cluster()
    assert not campaigns(node)
    assert node.state.configuration.members


def test_new_database_of_a_removed_node_waits_for_the_operator(start, caplog):
    node = start(PEERS=URLS)
    node.transport.facts = {node_id: {"members": ("b", "c")} for node_id in "bc"}
    for _ in range(3):
        join_cluster()
        assert not campaigns(node)
    assert caplog.text.count(f"manage.py raft_recover --join {URLS['b']}") == 1


def test_new_database_of_a_member_says_in_its_log_what_to_do(start, caplog):
    node = start(PEERS=URLS)
    known = {"members": ("a", "b", "c"), "member_incarnations": ("lost", "", "")}
    node.transport.facts = dict.fromkeys("bc", known)
    for _ in range(3):
        join_cluster()
        assert not campaigns(node)
    assert caplog.text.count("manage.py raft_members remove a. Then on this one") == 1


def test_peers_may_be_corrected_before_the_first_start(start):
    assert start(PEERS={"a": URLS["a"], "x": "http://x.test/raft"}).state
    node = start(PEERS=URLS)
    node.transport.facts = {"b": NO_LOG, "c": NO_LOG}
    join_cluster()
    assert not campaigns(node)
    assert node.state.configuration.generation == GENERATION
    assert campaigns(node)


# -- a cluster of one that gets peers


def lead_alone(node):
    eventually(lambda: node.tick() and node.state.is_leader)


def test_lone_node_keeps_its_settings_when_it_gets_new_peers_and_waits_for_them_to_join(start):
    start()
    config.set("LIMIT", 5)
    node = start(PEERS=URLS)
    node.transport.facts = {"b": NO_LOG, "c": NO_LOG}
    join_cluster()
    assert config.LIMIT == 5
    assert node.state.is_leader
    assert node.state.configuration.by_id["a"].address == URLS["a"]


def test_lone_node_without_changes_joins_the_cluster_of_its_new_peers(start):
    lead_alone(start())
    node = start(PEERS=URLS)
    node.transport.facts = {"b": IN_USE, "c": {**IN_USE, "members": ("b", "c")}}
    join_cluster()
    join_cluster()
    assert asked_to_join(node)


def test_of_lone_nodes_without_changes_the_first_by_name_keeps_its_cluster(start):
    lead_alone(start())
    node = start(PEERS=URLS)
    node.transport.facts = {node_id: {**UNUSED, "members": (node_id,)} for node_id in "bc"}
    join_cluster()
    assert node.state.is_leader


def test_lone_node_with_history_alone_never_gives_it_up_in_silence(start, caplog):
    """Its settings have their defaults again, so the others see nothing that is in use."""
    start()
    config.set("LIMIT", 5)
    config.reset("LIMIT")
    node = start(PEERS={"a": URLS["a"], "A": URLS["b"]})
    node.transport.facts = {"A": {**UNUSED, "members": ("A",)}}
    join_cluster()
    assert node.state.is_leader
    assert "There are several clusters" in caplog.text


def test_two_clusters_with_settings_stay_apart_and_the_log_says_what_to_do(start, caplog):
    start()
    config.set("LIMIT", 5)
    node = start(PEERS=URLS)
    node.transport.facts = {"b": IN_USE, "c": NO_LOG}
    for _ in range(3):
        join_cluster()
        node.clock.skipped += join.RETRY_SECONDS
    assert config.LIMIT == 5
    assert caplog.text.count("There are several clusters: node a does not join b") == 1
    assert "raft_doctor" in caplog.text


def test_lone_node_keeps_its_id_when_the_settings_name_another_one(start):
    """NODE_ID often follows the name of a host or container, which changes."""
    start(URL=URLS["a"])
    config.set("LIMIT", 5)
    node = start(NODE_ID="b", URL=URLS["a"])
    config.set("LIMIT", 6)
    assert (config.LIMIT, node.node_id) == (6, "a")
    with pytest.raises(MembershipError, match="The id of the leader is a"):
        join.add_joining_node(node, "c", URLS["c"], "life of c")


@pytest.mark.slow
def test_node_whose_url_did_not_answer_leads_again_once_it_has_no_peers(start):
    node = start(PEERS={"a": URLS["a"]})
    config.set("LIMIT", 5)
    node.reachability.allow_leadership(allowed=False)
    start()
    config.set("LIMIT", 6)
    assert config.LIMIT == 6


# -- nodes that move


def test_all_nodes_may_move_at_once(start):
    """The agreed URLs reach nobody, and without a leader no other ones can be agreed on."""
    elect(start(PEERS=URLS))
    moved = {node_id: f"http://{node_id}.new.test/raft" for node_id in URLS}
    node = start(PEERS=moved)
    send = node.transport.send

    def send_to_new_urls(envelope, base_url):
        if base_url in URLS.values():
            node.transport.down.add(envelope.recipient)
        else:
            node.transport.down.discard(envelope.recipient)
        return send(envelope, base_url)

    node.transport.send = send_to_new_urls
    node.clock.skipped += 10.0
    eventually(lambda: node.tick() and node.state.is_leader)

    def has_moved():
        node.clock.skipped += join.RETRY_SECONDS / 100
        node.tick()
        join_cluster()
        return node.state.configuration.by_id["a"].address == moved["a"]

    eventually(has_moved)


@pytest.mark.parametrize(("members", "asks"), [("abc", True), ("bc", False)])
def test_node_that_was_removed_while_it_moved_does_not_add_itself_again(start, members, asks):
    node = start(PEERS=URLS)
    elect(node)
    node.receive(from_peer(node, append(node.state.current_term + 1)))
    node = start(PEERS={**URLS, "a": "http://a.new.test/raft"})
    node.transport.facts["b"] = {"role": "leader", "members": tuple(members)}
    join_cluster()
    assert bool(asked_to_join(node)) is asks


def test_operator_may_choose_another_url_than_the_settings_name(start):
    node = start(PEERS=URLS)
    elect(node)
    join_cluster()
    join.add_joining_node(node, "a", "http://proxy.test/raft", node.state.incarnation)
    node.clock.skipped += join.RETRY_SECONDS
    join_cluster()
    assert node.state.configuration.by_id["a"].address == "http://proxy.test/raft"


def test_shorter_list_is_reported_with_the_command_that_removes_a_member(start, caplog):
    elect(start(PEERS=URLS))
    start(PEERS={node_id: URLS[node_id] for node_id in "ab"})
    join_cluster()
    assert "PEERS does not name c, which is a member" in caplog.text
    assert "manage.py raft_members remove c" in caplog.text


def test_system_check_tells_how_peers_and_the_members_differ(start):
    elect(start(PEERS=URLS))
    start(PEERS={"a": URLS["a"], "b": "https://b.test/raft", "d": "http://d.test/raft"})
    found = [*check_peers_are_the_members(get_config())]
    assert [message.msg for message in found] == [
        "PEERS names d, which the cluster of this node does not have as a member yet.",
        (
            "PEERS says that node b is at https://b.test/raft, and the cluster has agreed on "
            "http://b.test/raft."
        ),
        "PEERS does not name c, which is a member of the cluster.",
    ]
    start(PEERS=URLS)
    assert [*check_peers_are_the_members(get_config())] == []


@pytest.mark.parametrize(("promote", "count"), [(False, 0), (True, 1)])
def test_only_a_learner_that_will_get_a_vote_belongs_in_peers(start, promote, count):
    node = start(PEERS=URLS)
    elect(node)
    node.change_members(AddLearner("d", "http://d.test/raft", promote=promote), timeout_seconds=5)
    found = [message.msg for message in check_peers_are_the_members(get_config())]
    assert found == ["PEERS does not name d, which is a member of the cluster."] * count


def test_system_check_names_a_learner_that_has_a_vote(start):
    elect(start(PEERS=URLS))
    start(JOIN=URLS["b"], URL=URLS["a"], LEARNER=True)
    (found,) = check_peers_are_the_members(get_config())
    assert found.msg == "Node a has LEARNER, but the cluster has given it a vote."
    assert f"raft_recover --join {URLS['b']} on this one" in found.hint


def test_only_voter_is_not_told_to_give_up_its_vote(start):
    lead_alone(start())
    start(JOIN=URLS["b"], URL=URLS["a"], LEARNER=True)
    assert [*check_peers_are_the_members(get_config())] == []


def test_status_of_a_lone_node_names_the_peers_that_have_not_joined(start):
    lead_alone(start())
    start(PEERS=URLS).transport.down = {"b", "c"}
    (found,) = overview.read().findings
    assert (found.code, found.text[:16]) == ("peers-not-joined", "PEERS names b, c")
