"""A project whose own Celery drives its nodes, as `docs/cluster/celery.md` says."""
