"""What a node keeps on this machine beside its tables: words of memory that its processes share.

The words are in two files: the version file announces changes (`version_file`), and the saves file
lets a node notice that its database was replaced by an older copy (`rollback_detection`). Both
belong to the node, never to the way in which a process reaches its database: `localhost`, a pooler
and a promoted standby at another address are all the same node.

    RAFT_CONFIG["VERSION_FILE"]   that path, and the same with `.saves`
    SQLite                        beside the database's own file, which is only on this machine
    any other database            in the temporary directory, named after the node's incarnation

The incarnation is stored in the node's row. Two nodes never have the same one, and a copy of a
database has that of the original: a single node's only until its first change.

Without a temporary directory there are no files. Each process then learns of changes as one on
another machine does.
"""
