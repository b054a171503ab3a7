"""Whether etcd still has the log that a node has followed so far."""

from __future__ import annotations

from ...core.log import LogView
from ...core.state import NodeState
from ...exceptions import PeerRejectedError, noop
from .log import EtcdLog, LogPage


def require_same(state: NodeState, log: LogView, page: LogPage, etcd: EtcdLog) -> None:
    """Raise PeerRejectedError if the entries of this node are not those of etcd."""
    configuration = state.configuration
    if not configuration.is_unknown and configuration.generation != page.identity.generation:
        raise etcd.foreign_log_error()
    last = state.last_log_index
    etcd_commands = dict(page.entries)
    ours = log.entries(last, max_entries=1, max_bytes=1) if last in etcd_commands else ()
    is_last_different = bool(ours) and ours[0].command != etcd_commands[last]
    if page.tail < last or is_last_different:
        raise PeerRejectedError(
            noop(
                "etcd has lost entries that node %(node)s has applied, through %(index)d. If "
                "it was restored from a backup, restore a later one. Or, on the node with the "
                "highest index, run: etcdctl del --prefix %(prefix)s/ && manage.py raft_config "
                "move --to etcd."
            ),
            node=state.node_id,
            index=last,
            prefix=etcd.prefix,
        )
    if page.snapshot.index <= last < page.tail and last + 1 not in etcd_commands:
        raise PeerRejectedError(
            noop(
                "etcd has lost entry %(index)d of %(tail)d: keys under %(prefix)s were deleted. On "
                "the node with the highest index, run: etcdctl del --prefix %(prefix)s/ && "
                "manage.py raft_config move --to etcd."
            ),
            index=last + 1,
            tail=page.tail,
            prefix=etcd.prefix,
        )
