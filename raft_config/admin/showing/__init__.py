"""How several pages show times, authors, names, changes and what visitors miss."""
