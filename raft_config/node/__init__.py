"""A running node: the package that connects the core, the storage and the transport.

A node is a row in its database, not a process. Each web worker, Celery worker and command of a node
has its own `Node` object, and all of them work on that row. Every event takes the same path:

    lock the row, load the state, step the core, save, COMMIT -> send messages, notify listeners

`runtime` implements that path, and `node` the operations of a node. The two engines are `raft`, and
`etcd/`, which leaves consensus to an etcd cluster.
"""
