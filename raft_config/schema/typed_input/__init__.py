"""Turns what people type into values: `text` parses it, and `fields` are the form fields."""
