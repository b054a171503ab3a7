"""Each function removes one safeguard, so that the search can prove that it would notice."""

from dataclasses import replace

from raft_config.cluster.operate import engine_migration
from raft_config.node.etcd.consistency import LogComparison
from raft_config.node.etcd.lost_entries import LossReports
from raft_config.node.etcd.node import EtcdNode
from raft_config.storage import database


def last_entry_is_compared_once():
    pull_some = EtcdNode._pull_some
    has_last_entry = LogComparison._has_last_entry
    compared = {}

    def pull_and_remember(node):
        try:
            is_done = pull_some(node)
        finally:
            compared.clear()
        compared["index"] = node.state.last_log_index
        return is_done

    def trust_the_index(comparison, state, page):
        if compared.get("index") == state.last_log_index <= page.tail:
            return True
        return has_last_entry(comparison, state, page)

    EtcdNode._pull_some = pull_and_remember
    LogComparison._has_last_entry = trust_the_index


def new_node_replaces_a_lost_log():
    LossReports.require_new_site = lambda *_: None
    LogComparison._is_unused = lambda *_: False


def move_follows_a_log_that_lacks_changes():
    engine_migration._lacks_changes = lambda *_: False


def restored_database_stays_out():
    database._follows_etcd = lambda _row: False


def ended_log_counts_as_contact():
    read_new_entries = EtcdNode._read_new_entries
    EtcdNode._read_new_entries = lambda *given: replace(read_new_entries(*given), has_ended=False)


def loss_is_not_reported():
    LossReports.report = lambda *_: None


def snapshot_is_not_compared():
    LogComparison._snapshot_agrees = lambda *_: True
