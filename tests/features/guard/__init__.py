"""The guard of a roll-out on simulated sites: the table of docs/design/reliability.md."""
