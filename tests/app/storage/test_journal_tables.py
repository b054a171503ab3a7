"""What a node remembers of itself: bounded, relaxed, and in few statements."""

import pytest

from raft_config.models import Event, Sample
from raft_config.storage.journal_tables import (
    KEPT_EVENTS,
    SAMPLE_SECONDS,
    SAMPLES,
    JournalTables,
    Measurements,
)

from .helpers import RELAXED, statements

pytestmark = pytest.mark.django_db(transaction=True)

HOUR = SAMPLES * SAMPLE_SECONDS


@pytest.fixture
def tables():
    return JournalTables("default")


def test_events_come_newest_first_and_the_oldest_are_forgotten(tables):
    Event.objects.bulk_create(
        Event(at=float(second), kind="leader") for second in range(KEPT_EVENTS)
    )
    tables.note(9000.0, "election", term=7, subject="a" * 300, detail="b" * 2000, user="ada")
    newest, *others = tables.events(KEPT_EVENTS + 5)
    assert (newest.kind, newest.term, newest.user) == ("election", 7, "ada")
    assert (len(newest.subject), len(newest.detail)) == (255, 1000)
    assert [event.at for event in others[-1:]] == [1.0]
    assert len(others) == KEPT_EVENTS - 1


def test_event_is_one_relaxed_commit(tables):
    with statements() as found:
        tables.note(1.0, "leader")
    assert found == ["INSERT event", "DELETE event"]
    assert found.frame == RELAXED


def test_what_processes_measure_in_the_same_seconds_is_added_up(tables):
    tables.measure(
        (101.0, Measurements(commit_index=7, writes=2, write_seconds=0.5, slowest_seconds=0.4))
    )
    tables.measure(
        (109.9, Measurements(commit_index=5, writes=1, write_seconds=0.1, slowest_seconds=0.1))
    )
    (only,) = tables.samples(110.0)
    assert (only.at, only.commit_index, only.writes) == (100.0, 7, 3)
    assert (only.write_seconds, only.slowest_seconds) == (pytest.approx(0.6), 0.4)


def test_slot_is_written_over_an_hour_later_so_that_the_table_never_grows(tables):
    for at in (100.0, 110.0, 100.0 + HOUR):
        tables.measure((at, Measurements(writes=1)))
    assert Sample.objects.count() == 2
    assert [(sample.at, sample.writes) for sample in tables.samples(105.0 + HOUR)] == [
        (110.0, 1),
        (100.0 + HOUR, 1),
    ]


def test_samples_older_than_an_hour_or_from_the_future_are_left_out(tables):
    for at in (100.0, 110.0, 120.0):
        tables.measure((at, Measurements(writes=1)))
    assert [sample.at for sample in tables.samples(119.0)] == [100.0, 110.0]
    assert tables.samples(200.0 + HOUR) == []


def test_sample_is_one_relaxed_commit(tables):
    tables.measure((100.0, Measurements()))
    with statements() as found:
        tables.measure((101.0, Measurements(writes=1)))
    assert found == ["SELECT sample", "UPDATE sample"]
    assert found.frame == RELAXED


def test_disagreement_lasts_until_a_comparison_finds_the_nodes_equal(tables):
    reported = [tables.disagreement()]
    for kind in ("disagreement", "leader", "agreement"):
        tables.note(5.0, kind, subject="c")
        reported.append(tables.disagreement())
    assert reported == ["", "c", "c", ""]


def test_only_events_of_that_kind_and_time_are_recent(tables):
    for at, subject in [(10.0, "old"), (95.0, "recent"), (200.0, "by a fast clock")]:
        tables.note(at, "stranger", subject=subject)
    tables.note(95.0, "refused", subject="other kind")
    assert tables.subjects_around(100.0, 30.0, "stranger") == ["recent"]


def test_latest_event_is_the_newest_of_the_given_kinds(tables):
    for at, kind in enumerate(("driver stopped", "driver resumed", "leader")):
        tables.note(float(at), kind)
    assert tables.latest_event("driver stopped", "driver resumed").at == 1.0
    assert tables.latest_event("election") is None
