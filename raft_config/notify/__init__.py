"""One message for each entry of the history, to each target in RAFT_CONFIG["NOTIFY"].

Nothing is queued when a setting changes: the history is the queue, and every node has it. For each
target a replicated record says how far it has got (`positions`). The sender moves that on after the
receiver has taken a message, so a crash repeats one message at most, and loses none.

The same record is a lease. A process that wants to send first changes it by compare-and-set, so of
any number of processes and nodes only one does (`sender`). A copy of the database sends nothing
(`muting`).

A site imports this package only if NOTIFY has a target. `writing` calls it through hooks.
"""
