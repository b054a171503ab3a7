"""Bugs to plant into the node at work: each must be seen after some power cut."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from unittest import mock

from django.db import connections

from raft_config.core.effects import Reply, Send
from raft_config.core.events import Receive
from raft_config.node import runtime
from raft_config.node.node import Node
from raft_config.storage import database, durability, transaction
from raft_config.storage.vendors import SQLite


def plant(place: object, name: str, bug: object) -> None:
    """Replace what has this name; raise AttributeError if nothing has it any more."""
    mock.patch.object(place, name, bug).start()


def relax_the_database(_node: Node) -> None:
    """SQLite as it is widely tuned, WAL with NORMAL; PostgreSQL with synchronous_commit=off."""
    options = connections.databases["default"]["OPTIONS"]
    if connections["default"].vendor == "postgresql":
        options["options"] = "-c synchronous_commit=off"
    else:
        options["init_command"] = options["init_command"].replace("FULL", "NORMAL")
        begin = SQLite.transaction
        plant(SQLite, "transaction", lambda self, **given: begin(self, **given | {"flush": False}))
    connections.close_all()


def send_before_the_commit(node: Node) -> None:
    """What a step promises goes out while its transaction is still open."""
    perform = database.pipeline.perform

    def perform_and_send(storage, event, **options):
        effects = perform(storage, event, **options)
        for effect in effects:
            if isinstance(effect, Send):
                node.dispatcher.post(effect.envelope, "")
            elif isinstance(effect, Reply) and isinstance(event, Receive):
                node.storage.diary.replied(event.envelope.message, effect.envelope)
        return [effect for effect in effects if not isinstance(effect, Send)]

    plant(database, "pipeline", mock.Mock(perform=perform_and_send))


def forget_what_must_be_durable(_node: Node) -> None:
    """Every step counts as one that a crash may take back."""
    plant(runtime, "is_likely_durable", lambda _event: False)
    plant(transaction, "must_be_durable", lambda *_: False)
    plant(transaction.Transaction, "_need_flush", lambda _self: None)


def take_votes_for_derived(_node: Node) -> None:
    """Only of entries it is known that promises rest on them, not of terms and votes."""
    must_be_durable = transaction.must_be_durable
    plant(runtime, "is_likely_durable", lambda _event: False)
    plant(
        transaction,
        "must_be_durable",
        lambda before, after, effects: (
            after.current_term == before.current_term and must_be_durable(before, after, effects)
        ),
    )


def trust_every_flush(_node: Node) -> None:
    """What SQLite does not tell of is not asked for, when the disk fails."""
    plant(durability.FlushWatch, "ensure_flushed", lambda _self: None)


MUTANTS: Mapping[str, Callable[[Node], None]] = {
    mutant.__name__: mutant
    for mutant in (
        relax_the_database,
        send_before_the_commit,
        forget_what_must_be_durable,
        take_votes_for_derived,
        trust_every_flush,
    )
}
