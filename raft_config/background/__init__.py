"""Timed work, which no request triggers.

The `driver` sends a cluster's heartbeats and makes scheduled changes. A single node needs none: its
web processes do that work (`timed_work`). Both start the threads that send notifications and
supervise roll-outs (`jobs`, `rollout_supervisor`). `leader_tasks` is for the project's own
periodic tasks.
"""
