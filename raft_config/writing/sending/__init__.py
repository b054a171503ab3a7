"""Sends a command to the leader, and waits until this node has applied it. Start at `delivery`."""
