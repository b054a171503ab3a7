"""`manage.py raft_tick`: drive this node without Celery."""

from __future__ import annotations

import signal
import threading
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import CommandError
from django.db import Error as DatabaseFailure
from django.db import close_old_connections
from django.utils.translation import gettext as _

from ...background.driver import drive, drive_or_raise
from ...cluster.operate.leadership import prepare_to_stop, resume
from ...conf import get_config
from ...conf.translation import localized_message
from ...exceptions import CopiedDatabaseError, RolledBackError, noop
from ...node.node import get_node
from ..cli.command import TranslatedCommand, require_own_tables, unusable_database


class Command(TranslatedCommand):
    """Runs until it is stopped, and transfers leadership before it ends."""

    help = noop("Drive this node without Celery, until SIGTERM or Ctrl-C.")

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--seconds", type=float, help=_("stop after this time"))

    def handle(self, *_: Any, seconds: float | None = None, **__: Any) -> None:
        require_own_tables()
        stop = threading.Event()
        previous_handler = signal.signal(signal.SIGTERM, lambda *_: stop.set())
        interval = get_config().tick_interval_seconds
        node = get_node()
        end = None if seconds is None else node.monotonic() + seconds
        # With --seconds, raise errors, so that a script sees a failure in the exit code.
        run = drive if seconds is None else drive_or_raise
        try:
            resume(node)
            while not stop.is_set() and (end is None or node.monotonic() < end):
                close_old_connections()
                run(node, interval)
        except KeyboardInterrupt:
            stop.set()
        except (RolledBackError, CopiedDatabaseError) as error:
            raise CommandError(localized_message(error)) from error
        except DatabaseFailure as error:
            raise unusable_database(error) from error
        finally:
            if stop.is_set():
                prepare_to_stop(node)
            node.close()
            signal.signal(signal.SIGTERM, previous_handler)
