"""Builds the parser of `manage.py raft_config` once for each language, instead of for each call.

With all its actions, the parser takes longer to build than most commands take to run.
"""

from __future__ import annotations

import getpass
from contextlib import contextmanager
from unittest import mock

from django.apps import apps
from django.utils.translation import get_language


@contextmanager
def quick_commands():
    if not apps.ready:
        yield
        return
    from raft_config.management.commands.raft_config import Command  # noqa: PLC0415 - needs them

    create_parser = Command.create_parser
    parsers = {}

    def cached_parser(command, prog_name, subcommand):
        # The default of --user comes from `getuser`, which a test may have replaced.
        surroundings = (get_language(), getpass.getuser, command._called_from_command_line)
        key = (prog_name, subcommand, command.action_names, surroundings)
        if key not in parsers:
            parsers[key] = create_parser(command, prog_name, subcommand)
        return parsers[key]

    with mock.patch.object(Command, "create_parser", cached_parser):
        yield
