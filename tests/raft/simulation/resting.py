"""What a healed cluster must do when it is left alone: rest, and wake up when it has to."""

from __future__ import annotations

from collections.abc import Callable

from raft_config.core.events import Wake

from .invariants import require
from .world import SimNode, World

LONGEST_REPAIR_SECONDS = 60.0


def check_rest(world: World) -> None:
    """Let the cluster rest; then cut a follower off, or stop the leader."""
    for sim in world.nodes.values():  # with a clock that runs fast, a follower never waits enough
        shown, sim.clock_rate = sim.now, 1.0
        sim.clock_offset = shown - world.now
    # The operator may begin to replace a wiped node only now, and each such step wakes the cluster.
    _run_until(world, lambda: not world.wiped, LONGEST_REPAIR_SECONDS, "A node is not replaced")
    world.run_for(world.knobs.longest_delay_seconds + 5)  # late messages, scheduled changes
    leader = world.leader()
    require(leader is not None, "No leader in a calm world", world.now)
    assert leader is not None
    settings = world.knobs.settings
    for _ in range(2):  # the operator may still be adding a node
        followers = _followers(world, leader)
        world.run_for(2 * (settings.rest_interval_seconds + settings.election_timeout_seconds))
    configuration = leader.node.state.configuration
    if not followers:
        return
    _check_quiet(world, leader, followers)
    voters = [peer for peer in followers if peer.node_id in configuration.voters]
    if not configuration.is_majority([peer.node_id for peer in voters]):
        return
    if world.rest_rng.random() < 0.5:
        _check_cut_off_follower(world, leader, world.rest_rng.choice(voters))
    else:
        _check_failover(world, leader, voters)


def _followers(world: World, leader: SimNode) -> list[SimNode]:
    """The other members that are up. Former members and shut-out copies are switched off."""
    state = leader.node.state
    members = state.configuration.by_id
    for node_id, progress in state.role.progress.items():
        if world.has_rollbacks and progress.match_index < state.commit_index:
            world.nodes[node_id].is_up = False
    for sim in world.nodes.values():
        member = members.get(sim.node_id)
        if member is None or member.incarnation != sim.node.state.incarnation:
            sim.is_up = False
    return [sim for sim in world.nodes.values() if sim.is_up and sim is not leader]


def _check_quiet(world: World, leader: SimNode, followers: list[SimNode]) -> None:
    """Each peer gets one heartbeat in an interval, and answers it; also if a member is down."""
    interval = world.knobs.settings.rest_interval_seconds
    nodes = [leader, *followers]
    require(all(peer.node.state.is_resting for peer in nodes), "An idle node is awake", world.now)
    before, rounds = world.counts["messages"], 4
    world.run_for(rounds * interval)
    sent, peers = world.counts["messages"] - before, len(leader.node.state.configuration.by_id) - 1
    require(sent <= 2 * peers * (rounds + 1), "Too many messages during a rest", sent)


def _check_cut_off_follower(world: World, leader: SimNode, follower: SimNode) -> None:
    """It still reaches the other followers, whose timeouts it starts."""
    term = leader.node.state.current_term
    world.cut_links |= {(leader.node_id, follower.node_id), (follower.node_id, leader.node_id)}
    if world.rest_rng.random() < 0.5:
        world.handle(follower, Wake())
    world.run_for(3 * world.knobs.settings.rest_interval_seconds + 5)
    is_same = leader.node.is_leader and leader.node.state.current_term == term
    require(is_same, "A follower that was cut off deposed the leader", leader.node.state)
    world.counts["followers cut off at rest"] += 1


def _check_failover(world: World, leader: SimNode, voters: list[SimNode]) -> None:
    """If somebody asks, all followers stop waiting as soon as they would have without a rest."""
    settings = world.knobs.settings
    leader.is_up = False
    longest = 2 * settings.election_timeout_seconds + 2 * world.knobs.tick_gap_seconds
    if world.rest_rng.random() < 0.5:
        world.run_for(2 * world.knobs.delay_seconds)  # its last heartbeat may be on its way
        world.handle(world.rest_rng.choice(voters), Wake())
        world.run_for(2 * world.knobs.delay_seconds)
        require(not any(peer.node.state.is_resting for peer in voters), "Not woken", world.now)
    else:
        longest += settings.rest_interval_seconds + settings.election_timeout_seconds

    def is_given_up() -> bool:
        return all(peer.node.state.leader_id != leader.node_id for peer in voters)

    _run_until(world, is_given_up, longest, "A dead leader is still followed")
    _run_until(world, lambda: world.leader() is not None, 10, "No new leader after a rest")
    world.counts["leaders stopped at rest"] += 1


def _run_until(world: World, condition: Callable[[], bool], seconds: float, problem: str) -> None:
    end = world.now + seconds
    while not condition():
        require(world.now < end, problem, world.now)
        world.run_step()
