"""A write is one command in the log of the cluster, so it takes effect everywhere or nowhere.

    plan     describe the change, and what follows from it            (plan, consequences)
    build    validate the values, encode them, say who and why        (command_builder)
    admit    a change that needs an approval becomes a request        (gate)
    send     to the leader, here or by one signed POST                (leader_client)
    wait     until this node has applied it: you read your own write  (proposals)
    answer   the index of the entry, or an error that says whether anything was stored

A write carries a request id. Repeating it is safe, because an id takes effect once. That is why a
write whose answer got lost raises `OutcomeUnknownError` instead of guessing.
"""
