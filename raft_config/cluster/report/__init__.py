"""What is known of all nodes, and what is wrong with them.

No node knows the whole cluster: only the leader hears from all members. So any node queries each
member for its facts, and trusts the leader about who is up.

    `status` of each node -> its `facts` -> `observation` of all -> `diagnosis` -> `overview`

`doctor` (with `driver_check`) and `verify` take longer, and find more. The leader compares the
nodes' values (`consistency_check`) and state machines (`machine_comparison`) from time to time.
"""
