"""Changing the settings. A change takes effect on every node or on none.

Every interface calls `answering.outcomes.write`, which takes a change through these folders:

    planning/     describe the change: new values, an undo, an edit of the schedule
    forecasting/  try it on a copy, to find its consequences
    checking/     warn of likely mistakes in its rules, names and secrets
    building/     validate and encode the values, add author and comment
    admitting/    a change that needs an approval becomes a request
    sending/      send it to the leader, and wait until this node has applied it
    answering/    the outcome, or an error that says whether anything was stored

The files beside them are the entry points for Python programs, such as `config`.

A change is one entry of the log. Files and large values are sent first, in separate entries that
change no setting (`sending.files`, `sending.large_changes`).

Every write has a request id. Repeating a write is safe, because an id takes effect only once. That
is why a write whose answer was lost raises `OutcomeUnknownError` instead of guessing.
"""
