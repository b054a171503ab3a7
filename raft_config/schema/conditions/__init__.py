"""Other values for some visitors.

`conditional` has the language of conditions, and decides which one holds, with the help of
`comparisons` and `operands`. `checks` refuses conditions that cannot do what they seem to,
`mistakes` guesses what others were meant to say, and `localized` puts them into the reader's
language.
"""

from .conditional import SHARE, Clause, Condition, Conditional, for_everybody, parse_condition

__all__ = [
    "SHARE",
    "Clause",
    "Condition",
    "Conditional",
    "for_everybody",
    "parse_condition",
]
