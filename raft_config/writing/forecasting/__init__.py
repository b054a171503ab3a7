"""Says what a plan will do, before anything is stored.

`trial` applies it to a copy of the state, and `change_effects` turns the result into
`consequences`. It adds the warnings of `checking`. The other modules each describe one effect, or
provide the input.
"""
