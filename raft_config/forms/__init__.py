"""The inputs of settings, for any form that edits them."""
