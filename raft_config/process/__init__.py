"""The last step of a change: from the node's database into a process.

Each process has one `Refresher`. It keeps four promises, in every thread and after a fork:

    current      a read that begins a second after a change gives the new value. If the database
                 fails, it gives the last value, and the log and the values' age say so.
    never stuck  a process that has values waits for a silent database once: half a second, or a
                 little longer while it connects.
    harmless     a read never uses the site's connection to a database server, or its pool. Nothing
                 is shared across a fork, and no background work belongs to a request.
    quick        PostgreSQL announces a change, so that nobody waits for the next poll.

Each of the app's `connections` belongs to one thread, which opens, uses and closes it. Only the
`poller` keeps one. Higher layers add jobs to the `worker`, for timed work and for listeners.
`queries` lists the ways to run a query. `threads` and `forks` handle the differences between web
servers.
"""
