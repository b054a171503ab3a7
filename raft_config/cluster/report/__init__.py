"""Collects the state of all nodes, and diagnoses problems.

No node knows the whole cluster, and only the leader hears from all members. So the reporting node
queries each member for its facts, and relies on the leader to say which members are up.

    `status` of each node -> its `facts` -> `observation` of all -> `diagnosis` -> `overview`

`doctor` (with `driver_check`) and `verify` run slower, more thorough checks. The leader
periodically compares the nodes' values (`consistency_check`) and state machines
(`machine_comparison`).
"""
