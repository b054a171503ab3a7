"""An existing etcd cluster in place of the built-in Raft: `RAFT_CONFIG["ENGINE"] = "etcd"`.

etcd does the elections and the replication, so nodes need neither peers nor secrets. To a node,
etcd looks like a leader, and the node itself is a learner: it receives every entry and never votes.
So it stores, applies and compacts with the same code as any follower, and the higher layers read
the same tables. Only the messages differ:

    a change            one transaction in etcd appends it after the last entry, or fails
    new entries         are read from etcd, and handled as if the leader had sent them
    a linearizable read queries etcd for the last index
"""
