"""Lists: the type of their items, how people type them, and how two versions differ."""
