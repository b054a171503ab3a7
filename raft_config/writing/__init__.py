"""Changing the settings. A change takes effect on every node or on none.

    write    look up the request id: a retry gets the first outcome   (outcomes)
    plan     describe the change, and what follows from it            (plan, change_effects)
    build    validate the values, encode them, say who and why        (command_builder)
    admit    a change that needs an approval becomes a request        (gate)
    send     to the leader, here or by one signed POST                (delivery, leader_client)
    wait     until this node has applied it: you read your own write  (delivery)
    answer   the outcome, or an error that says whether anything was stored

A change is one entry of the log. Files and large values are sent ahead in entries of their own,
which change no setting (`files`, `large_changes`).

A write carries a request id. Repeating it is safe, because an id takes effect once. That is why a
write whose answer got lost raises `OutcomeUnknownError` instead of guessing.
"""
