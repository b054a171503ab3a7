"""The Raft core and the state machine, without Django."""
