"""The last step of a change, into a process. `test_promises` tries it on real servers."""
