"""What people and programs are told, step by step. Each text file here is one case.

A line that begins with ">" is a step (`shop.py` lists them), and the indented lines below it are
what it gave. A step after "=" only prepares the case, and "#" begins a comment.

After a change of wording or behaviour, run this with --rewrite-transcripts, and read the diff as an
editor would: is each sentence true, and is anything said twice?
"""

from pathlib import Path

import pytest
import time_machine

from ...support.transcripts import compare_or_rewrite
from .shop import SETTINGS, START, Shop, with_days

SLOW = {
    *("flash_sale_within_a_sale", "interrupted_sale_is_ended", "sale_extended_in_vain"),
    *("scheduled_sale_is_edited", "undo_of_a_correction", "undo_of_end_now"),
    *("undo_of_keep_among_plans", "undo_of_keep_in_a_rollout"),
    *("interrupted_sale_is_edited", "undo_of_keep", "undo_of_plan_changes", "undo_with_approval"),
}
"""The longest cases. The others, and tests/app/writing/test_undo.py, take similar steps."""

CASES = [
    pytest.param(path, id=path.stem, marks=pytest.mark.slow if path.stem in SLOW else ())
    for path in sorted(Path(__file__).parent.glob("*.txt"))
]


@pytest.fixture
def shop(settings, set_raft_config, tmp_path, transactional_db):
    version_file = str(tmp_path / "version")
    set_raft_config(
        CLUSTER_ID="shop",
        SETTINGS=SETTINGS,
        VERSION_FILE=version_file,
    )
    settings.TIME_ZONE = "UTC"
    with time_machine.travel(START, tick=False) as clock:
        yield Shop(clock)


def played(shop, transcript):
    for line in transcript.splitlines():
        if line.startswith(" "):
            continue
        yield line
        if line.startswith("="):
            before = shop.notified
            said = shop.take(line[1:], is_quiet=True)
            assert shop.notified > before or "wait" in line, f"{line} has changed nothing: {said}"
        elif line.startswith(">"):
            for heading, lines in shop.take(line[1:]):
                for number, text in enumerate(lines or ["-"]):
                    yield f"  {'' if number else heading:9} {with_days(text)}"


@pytest.mark.parametrize("path", CASES)
def test_everybody_is_told_what_the_transcript_says(path, shop, request):
    recorded = path.read_text("utf-8")
    now = "".join(f"{line}\n" for line in played(shop, recorded))
    compare_or_rewrite(path, now, request)
