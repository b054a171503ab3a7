"""The last step of a change: from the node's database into a process.

Each process has one `Refresher`. It keeps four promises, in every thread and after a fork:

    current      a read that begins a second after a change gives the new value. If the database
                 cannot be asked, it gives the last value, and the log and the values' age say so.
    never stuck  a process that has values waits half a second for a silent database, once.
    harmless     a read never uses the site's connection to a database server. Nothing is shared
                 across a fork, and no background work belongs to a request.
    quick        PostgreSQL says when there is a change, so that nobody waits for the next look.

The refresher owns the process's `connections`, and its background thread (`worker`). Higher layers
add jobs to the worker, for timed work and for listeners. `apart` lends the same connections to
other queries that cannot use the site's. `threads` and `forks` handle the differences between web
servers.
"""
