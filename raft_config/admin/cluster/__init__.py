"""The admin pages for the cluster's status, operations on it, and Raft's tables."""
