"""The last step of a change: loading it from the node's database into a process.

Each process has one `Refresher`. It gives four guarantees, in every thread and after a fork:

    current      A read that begins a second after a change returns the new value. If the database
                 fails, it returns the last value; the failure is logged, and the values' age grows.
    never stuck  A process that has values waits for an unresponsive database only once: for half a
                 second, or a little longer while it connects.
    harmless     A read never uses the site's connection to a database server, or its pool. Nothing
                 is shared across a fork, and no background work runs in a request's context.
    quick        PostgreSQL announces a change, so that no process has to wait for the next poll.

Each of the app's `connections` belongs to one thread, which opens, uses and closes it. Only the
`poller` keeps its connection open. Higher layers add jobs to the `worker`, for timed work and for
listeners. `queries` lists the ways to run a query. `threads` and `forks` handle the differences
between web servers, and `sqlite_forks` keeps our connections to SQLite out of a forked child.
"""
