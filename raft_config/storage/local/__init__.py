"""What a node keeps on this machine besides its tables: 64-bit words in shared memory.

The words are in two memory-mapped files. The version file announces changes (`version_file`). The
saves file lets a node detect that its database was replaced by an older copy
(`rollback_detection`). Both belong to the node, not to the address at which a process reaches the
database: `localhost`, a pooler and a promoted standby at another address are all the same node.

    RAFT_CONFIG["VERSION_FILE"]   that path, and the same with `.saves`
    SQLite                        beside the database's own file, which is only on this machine
    any other database            in the temporary directory, named after the node's incarnation

The incarnation is stored in the node's row. Two nodes never have the same one. A copy of a database
has the original's incarnation, but the copy of a single node gets a new one with its first change.

Without a temporary directory there are no files. Each process then learns of changes in the same
way as a process on another machine.
"""
