"""Makes one chosen statement of this thread fail, and perhaps all that follow it."""

from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from unittest import mock

from django.db import OperationalError, connections


@dataclass(frozen=True)
class Way:
    takes_effect: bool
    """The database runs the statement, and only its reply is lost."""
    lasts: bool


WAYS = {
    "one statement fails": Way(takes_effect=False, lasts=False),
    "one reply is lost": Way(takes_effect=True, lasts=False),
    "the database goes away": Way(takes_effect=False, lasts=True),
    "the database goes away after a commit": Way(takes_effect=True, lasts=True),
}


class Failure:
    """Counts the statements on our tables, and their commits. The site's tables stay well."""

    def __init__(self, way, number):
        self.way = way
        self.number = number
        self.count = 0
        self.statement = None
        """The one that has failed first; None if there were fewer than `number`."""
        self._is_our_transaction = False

    @contextmanager
    def installed(self):
        connection = connections["default"]
        commit = connection.commit
        with (
            connection.execute_wrapper(self._execute),
            mock.patch.object(connection, "commit", partial(self._commit, commit)),
        ):
            yield self

    def _execute(self, run, sql, parameters, many, context):
        if "django_session" in sql:
            self._is_our_transaction = False  # ours may have ended with a rollback
        if "raft_config_" not in sql:
            return run(sql, parameters, many, context)
        self._is_our_transaction = context["connection"].in_atomic_block
        is_commit = not (self._is_our_transaction or sql.lstrip().startswith("SELECT"))
        return self._attempt(sql, lambda: run(sql, parameters, many, context), is_commit=is_commit)

    def _commit(self, commit):
        if not self._is_our_transaction:
            return commit()
        self._is_our_transaction = False
        return self._attempt("COMMIT", commit, is_commit=True)

    def _attempt(self, statement, run, *, is_commit):
        if self.statement and self.way.lasts:
            raise OperationalError("connection refused")
        # Before the commit, a lost reply is the same as a statement that fails.
        if is_commit or not self.way.takes_effect:
            self.count += 1
        if self.statement or self.count != self.number:
            return run()
        self.statement = statement
        if self.way.takes_effect:
            run()
        raise OperationalError("server closed the connection unexpectedly")
