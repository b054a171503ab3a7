"""The project's own state machines, which `RAFT_CONFIG["STATE_MACHINES"]` names.

Their `apply` runs in the transaction that moves last_applied, and all their state is in this
database: in tables of the project, or as a snapshot of their attributes. So a command's changes are
committed together with its entry, or not at all, and each command takes effect exactly once.

A command may fail in two ways. An error caused by the command itself becomes its answer: every node
undoes the command's changes and continues. But if the database or the operating system fails, or
this release lacks the state machine, the problem may affect only this node. The node must not skip
the command, so it halts before that entry. `failures` distinguishes the two cases.

Nodes apply the same entries in different batches, processes and requests. None of that may affect
the result of a command.
"""
