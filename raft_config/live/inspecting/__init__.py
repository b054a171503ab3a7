"""Examines rules and accounts for editors and for writes. No read of a setting needs this."""
