"""The test of all combinations: random steps on real nodes, compared with a model after each one.

    model          what a setting means, in dicts; it shares no code with the package
    steps          what people do, each done to the model and to the nodes
    comparison     what must hold afterwards
    nodes          starts and stops the nodes
    site           one node: a Django project in a process of its own
    interfaces     changes and reads through Python, the API, commands and the admin
    crashes        one more step, which kills a node in the middle of the next one
    fuse           kills the node at an insert into its log
    retries        the client that then repeats its change
    planted        two bugs that show only after a crash
    short_stories  no random steps, but each pair of states with each action; on a `local` node
    consequences   what an interface says of a change must come true
    offers         each link, button and id in an answer leads somewhere, and its Undo works

A new feature adds its meaning to `model`, a step to `steps`, its way in to `interfaces`, and a
state or an action to `short_stories`. A new change also belongs in `crashes.REPEATED_WITH_ID`. A
failure prints its steps: add those of a random one to `stories`.
"""
