"""The tests' database in the place of a server."""

import threading

from django.db import OperationalError, connection, connections

from raft_config import config
from raft_config.conf import get_config
from raft_config.live.cache import state
from raft_config.models import Node, StoredValue
from raft_config.process import refresher as module
from raft_config.process.refresher import refresher_of
from raft_config.schema import declared

from ...support.peers import PATIENCE_SECONDS
from ...support.single_node import let_a_second_pass


class Database:
    """Stands before the queries of a read. It notes the connection of each."""

    def __init__(self):
        self.answers = threading.Event()
        self.answers.set()
        self.error = None
        self.cut = []
        self.used = []

    def before(self, query):
        def run(alias, *more):
            connection.ensure_connection()
            self.used.append(line := connection.connection)
            assert self.answers.wait(PATIENCE_SECONDS)
            if self.error or line in self.cut:
                connections[alias].errors_occurred = True
                raise self.error or OperationalError("cut")
            return query(alias, *more)

        return run


def pollers():
    return [thread for thread in threading.enumerate() if thread.name == "raft-poll"]


def refresher():
    return refresher_of(get_config())


def be_a_new_process():
    refresher().worker.stop()
    state.forget()
    module.refreshers.clear()


def change_in_another_container(limit):
    StoredValue.objects.update(text=declared()["LIMIT"].encode(limit))
    index = Node.objects.get().last_applied + 1
    Node.objects.update(last_applied=index, commit_index=index, last_log_index=index)
    let_a_second_pass()


def fall_silent(database, monkeypatch):
    database.answers.clear()
    let_a_second_pass()
    with monkeypatch.context() as impatient:
        impatient.setattr(module, "WAIT_SECONDS", 0.05)
        assert config.LIMIT == 20
