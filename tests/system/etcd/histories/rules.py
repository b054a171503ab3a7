"""What must hold once the running nodes have polled etcd for a while.

`seen` has the `Observation` of each running node, and `changes` the acknowledged changes in it.
"""

from itertools import permutations

from raft_config.node.etcd.generations import are_related


def ready_nodes_agree(seen):
    ready = {node_id: node.values for node_id, node in seen.items() if node.is_ready}
    for one, other in permutations(ready, 2):
        assert ready[one] == ready[other], f"Ready nodes differ: {ready}"


def ready_nodes_have_every_change(seen, changes):
    for one, other in permutations(seen, 2):
        # If a new log was used before any old node saw it, no node can tell it from another site's.
        is_new_site = changes[one] and not are_related(seen[one].generation, seen[other].generation)
        if seen[one].is_ready and not is_new_site:
            missing = changes[other] - changes[one]
            assert not missing, f"A ready node lacks changes: {one} lacks {missing} of {other}"


def nodes_that_are_behind_catch_up(seen):
    for one, other in permutations(seen, 2):
        if seen[one].is_ready and seen[one].generation == seen[other].generation:
            assert seen[other].is_ready, f"A node does not come back: {other}, beside {one}"


def settings_stay_in_service(seen, changes):
    """This holds from a wipe of etcd until somebody writes there."""
    holders = [node_id for node_id in seen if changes[node_id]]
    if holders:
        is_served = any(seen[node_id].is_in_service for node_id in holders)
        assert is_served, f"No node with the settings is in service: {holders}"
