"""Each remedy of docs/problems/messages.md, followed to its end on real nodes.

A test causes the trouble, sees the message, does what the entry says, and sees the trouble gone.
Its mark `follows` names the entry: by the code of a finding, or by the first words of its text.
`tests/project/test_message_page.py` fails for an entry that no test follows.
"""
