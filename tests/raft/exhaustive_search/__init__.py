"""Every order of steps in the real Raft core, up to a bound. reliability.md has the results.

Read the files in this order:

    bounds.py     how far each search goes
    search.py     the search, and how it prints a failure
    cluster.py    the steps that can follow a state
    node.py       one event in the real core, and what is reset afterwards
    safety.py     what must hold in each state
    symmetry.py   one key for all states that differ only in names
"""
