"""How the admin writes times, names and values within a sentence."""

from __future__ import annotations

from typing import Final

from ...cluster.report.status import is_single_site
from ...history.timeline_text import Wording
from ...schema import label_of
from ...schema.showing.formatting import MAX_BRIEF
from .times import end_in_words, moment, with_weekday

WORDING: Final = Wording(
    time=lambda at: with_weekday(moment(at)),
    end_time=end_in_words,
    name=label_of,
    isolates=True,
    quotes_flags=True,
    advises_switch_off=False,
    places_rules=True,
    joins_settings=True,
    counts_items=True,
    gives_ids=False,
    words_timelines=False,
    names_node=lambda: not is_single_site(),
)
BRIEF: Final = WORDING._replace(length=MAX_BRIEF, lists_conditions=False)

MAX_NAMED: Final = 3
"""The most settings, or scheduled changes, that one sentence or title lists."""
