"""What this node knows about itself. Only `is_copy` is public; see also `config.meta`."""

from .cluster.report.status import ClusterStatus, MemberStatus, is_copy, read

__all__ = ["is_copy"]

# Internal: do not use these in new programs. They stay because earlier releases exported them.
__all__ += ["ClusterStatus", "MemberStatus", "read"]
