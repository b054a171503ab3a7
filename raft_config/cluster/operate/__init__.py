"""Operations on a cluster, and how a node joins one.

Only a majority can agree on a change. So `operations` forwards an operation from any node to the
responsible node: the leader, or the node that the operation names. That node works out the effect
on the quorum (`plans`) and performs the operation (`executor`).

Operations are idempotent, so after any failure they are retried until the timeout.
"""
