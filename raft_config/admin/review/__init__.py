"""The review before a save: what it changes or would lose, and the choices. See `plan_review`."""
