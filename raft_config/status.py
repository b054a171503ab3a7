"""What this node knows about itself and of the cluster, for a project's own pages."""

from .cluster.status import ClusterStatus, MemberStatus, read

__all__ = ["ClusterStatus", "MemberStatus", "read"]
