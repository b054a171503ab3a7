"""The types of settings. Start with `kinds`."""
