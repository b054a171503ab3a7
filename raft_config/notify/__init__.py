"""One message for each entry of the history, to each target in RAFT_CONFIG["NOTIFY"].

Nothing is queued when a setting changes: the history is the queue, and every node has it. For each
target, a replicated record holds its position in the history (`positions`). The sender advances the
position after the receiver has accepted a message, so a crash repeats one message at most, and
loses none.

The same record is a lease. A process first takes it by compare-and-set, so only one process of one
node sends at a time (`sender`). A copy of the database sends nothing (`muting`).

A site imports this package only if NOTIFY has a target. `writing` calls it through hooks.
"""
