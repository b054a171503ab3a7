"""Named lists, edits of single items, and the warnings that protect such an edit."""
