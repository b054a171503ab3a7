"""The pages for past and scheduled changes, with undo, restore and cancel."""
