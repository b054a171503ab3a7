"""No change of one part of a value undoes that of another."""
