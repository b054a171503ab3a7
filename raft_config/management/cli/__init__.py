"""The command line: what an operator or a script can do on a node.

The subcommands of `manage.py raft_config` are here, by subject. Commands with a name of their own,
such as `raft_status`, are in `management/commands`.

A subcommand is a function: it gets the options, and returns lines for people, data for scripts
and an exit code (`terminal`). `command` runs it, and turns its errors into exit codes.
"""
