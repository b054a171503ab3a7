"""A site that reads a flag, in any kind of process. It also runs on the last release."""
