"""Changing the settings. A change takes effect on every node or on none.

    write    look up the request id: a retry gets the first outcome   (outcomes)
    plan     describe the change and its consequences                 (plan, change_effects)
    build    validate and encode the values, add author and comment   (command_builder)
    admit    a change that needs an approval becomes a request        (gate)
    send     to the leader, locally or by one signed POST             (delivery, leader_client)
    wait     until this node has applied it: you read your own write  (delivery)
    answer   the outcome, or an error that says whether anything was stored

A change is one entry of the log. Files and large values are sent first, in separate entries that
change no setting (`files`, `large_changes`).

Every write has a request id. Repeating a write is safe, because an id takes effect only once. That
is why a write whose answer was lost raises `OutcomeUnknownError` instead of guessing.
"""
