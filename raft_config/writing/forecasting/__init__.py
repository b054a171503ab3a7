"""Says what a plan will do, before anything is stored.

`trial` applies it to a copy of the state, and `change_effects` turns the result into
`consequences`. The other modules provide their input, or warn of likely mistakes.
"""
