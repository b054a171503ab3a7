"""A form's way to the log: it is checked, saved, or returned with its input. See `saving`."""
