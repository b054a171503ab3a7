"""SQLite. Its transactions lock the whole file; `durability` watches its flushes."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import cache, lru_cache
from typing import Any, ClassVar, Final

from django.db import (
    DataError,
    IntegrityError,
    InterfaceError,
    InternalError,
    NotSupportedError,
    OperationalError,
    ProgrammingError,
)
from django.db import Error as DatabaseFailure
from django.db.backends.utils import CursorWrapper
from django.db.transaction import TransactionManagementError

from ...compat import locking_at_begin
from .base import Parameters, Row, Vendor, WriteFault

LEVELS: Final = ("OFF", "NORMAL", "FULL", "EXTRA")
"""The levels of `PRAGMA synchronous`, indexed by their numbers."""

_FOREIGN_KEYS: Final = """
    SELECT t."name", k."table" FROM sqlite_master t, pragma_foreign_key_list(t."name") k
    WHERE t."type" = 'table'
"""
_READS: Final = r"\s*(select|savepoint|release)\b"
_PRAGMA: Final = r"""(?i)(?:^|;)\s*PRAGMA\s+(?:\w+\.)?(\w+)\s*[=(]\s*['"]?(\w+)"""
_NAME: Final = r'"[^"]+"|\w+'

_OF_COMMANDS: Final = (DataError, IntegrityError, NotSupportedError, TransactionManagementError)
_OF_DATABASES: Final = (OperationalError, ProgrammingError, InterfaceError, InternalError)
_CAUSED_BY_COMMAND: Final = (
    r"integer overflow|malformed JSON|JSON path|pattern too complex|user-defined function raised"
    r"|too many SQL variables|Expression tree is too large|too many terms|parser stack overflow"
    r"|Error binding parameter|can(not|'t) adapt type|can not be used with MySQL"
)
"""SQLite has one code for these and for a missing table. A driver's own errors have none."""


class SQLite(Vendor):
    """Its errors are known by their texts, which are never translated."""

    is_file = True
    faults: ClassVar = {
        "readonly database": WriteFault.READ_ONLY,
        "disk is full": WriteFault.FULL,
        "is locked": WriteFault.LOCKED,
        "no such table": WriteFault.NO_TABLES,
        "no such column": WriteFault.NO_TABLES,
        "has no column": WriteFault.NO_TABLES,
        "image is malformed": WriteFault.DAMAGED,
        "malformed database": WriteFault.DAMAGED,
        "file is not a database": WriteFault.DAMAGED,
    }

    def _run(
        self, cursor: CursorWrapper, statement: str, given: Parameters | None, *, has_rows: bool
    ) -> list[Row]:
        """Bypass Django's cursor, unless the project logs or wraps its queries.

        That cursor rewrites the placeholders each time, which takes as long as the query.
        """
        connection = self.connection
        if connection.execute_wrappers or connection.queries_logged:
            return super()._run(cursor, _strict(statement), given, has_rows=has_rows)
        connection.validate_no_broken_transaction()
        with connection.wrap_database_errors:
            return list(cursor.cursor.connection.execute(_for_driver(statement), given or ()))

    def select_untraced(self, statement: str, parameters: Parameters) -> list[Row]:
        return self.select(statement, parameters)

    @contextmanager
    def transaction(self, *, durable: bool, flush: bool) -> Iterator[None]:
        """The node chooses its own lock and flush; the site's choice is restored afterwards."""
        level = LEVELS[self.select("PRAGMA synchronous")[0][0]]
        if self.pragmas().get("journal_mode") != "WAL":
            # With less than FULL a power cut may damage the file, and with FULL undo a commit.
            fitting = LEVELS[3:] if flush else LEVELS[2:]
        else:
            fitting = LEVELS[2:] if flush else ("NORMAL", "OFF")
        chosen: AbstractContextManager[None] = nullcontext()
        if level not in fitting:
            chosen = self._changed(*(f"PRAGMA synchronous={each}" for each in (fitting[0], level)))
        with (
            chosen,
            locking_at_begin(self.connection),
            super().transaction(durable=durable, flush=flush),
        ):
            yield

    def pragmas(self) -> dict[str, str]:
        """What the entry in DATABASES sets: names in lower case, values in upper case."""
        return _pragmas_in(str(self.connection.settings_dict["OPTIONS"].get("init_command") or ""))

    def waiting_at_most(self, seconds: int) -> AbstractContextManager[None]:
        ((before,),) = self.select("PRAGMA busy_timeout")
        return self._changed(
            f"PRAGMA busy_timeout={seconds * 1000}", f"PRAGMA busy_timeout={before}"
        )

    @contextmanager
    def constraints_checked(self) -> Iterator[None]:
        """Check only the tables that the block may have broken: SQLite reads each one in full."""
        written: set[str] = set()
        changed: set[str] = set()

        def note(execute: Callable[..., Any], statement: str, *more: Any) -> Any:
            if not re.match(_READS, text := statement.lower()):
                names = {each.strip('"') for each in re.findall(_NAME, text)}
                written.update(names)
                if names & {"update", "delete", "replace"}:
                    changed.update(names)
            return execute(statement, *more)

        with self.connection.execute_wrapper(note):
            yield
        if not self.connection.get_rollback():
            tables = {
                table
                for table, target in self.select(_FOREIGN_KEYS)
                if table.lower() in written or target.lower() in changed
            }
            self.connection.check_constraints(sorted(tables))

    @classmethod
    def fault_of(cls, error: DatabaseFailure) -> WriteFault:
        found = (fault for text, fault in cls.faults.items() if text in str(error))
        return next(found, WriteFault.AWAY)

    @classmethod
    def is_caused_by_command(cls, error: DatabaseFailure) -> bool:
        # Django's own, such as for an update that finds no row.
        is_of_django = error.__cause__ is None and not isinstance(error, _OF_DATABASES)
        is_known = re.search(_CAUSED_BY_COMMAND, str(error)) is not None
        return is_of_django or is_known or isinstance(error, _OF_COMMANDS)


def _strict(statement: str) -> str:
    """Use backticks: SQLite silently reads a missing column in double quotes as a string."""
    return statement.replace('"', "`")


@lru_cache(maxsize=256)
def _for_driver(statement: str) -> str:
    """With the placeholders of sqlite3. Our statements have no other percent signs."""
    return re.sub(r"%\((\w+)\)s", r":\1", _strict(statement)).replace("%s", "?")


@cache
def _pragmas_in(statements: str) -> dict[str, str]:
    return {name.lower(): value.upper() for name, value in re.findall(_PRAGMA, statements)}
