"""A project whose own Celery drives its nodes, as `docs/celery.md` says."""
