"""The pages on which settings are changed.

The list, the page of one setting and the page of a group all use the same editor, with different
forms. The editor saves only what the user changed, and asks which value to keep if somebody else
has changed the same setting.
"""
