"""A node's latest events and measurements, for operators, in two tables of bounded size.

They are not replicated, and no other node relies on them. So their commits are not flushed, and a
power cut may lose the last seconds.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass

from ..models import MAX_COMMENT_CHARACTERS, MAX_NAME_CHARACTERS, Event, Sample
from .durability import relaxed_transaction
from .queries import insert_if_missing

KEPT_EVENTS = 500

SAMPLE_SECONDS = 10.0
SAMPLES = 360
"""One hour."""


@dataclass(slots=True)
class Measurements:
    """One process's measurements in one sample interval. Those of all processes are combined."""

    term: int = 0
    commit_index: int = 0
    lag_entries: int = 0
    lateness_seconds: float = 0.0
    ticks: int = 0
    late_ticks: int = 0
    writes: int = 0
    failed_writes: int = 0
    write_seconds: float = 0.0
    slowest_seconds: float = 0.0


SUMS = ("ticks", "late_ticks", "writes", "failed_writes", "write_seconds")
"""These fields are summed. For the other fields, the sample keeps the maximum."""


class JournalTables:
    """The events and samples of the node in the database `alias`."""

    def __init__(self, alias: str) -> None:
        self.alias = alias

    def note(
        self,
        at: float,
        kind: str,
        *,
        term: int = 0,
        subject: str = "",
        detail: str = "",
        user: str = "",
    ) -> None:
        """Store an event, and delete the oldest one."""
        event = Event(
            at=at,
            kind=kind,
            term=term,
            subject=subject[:MAX_NAME_CHARACTERS],
            detail=detail[:MAX_COMMENT_CHARACTERS],
            user=user[:MAX_NAME_CHARACTERS],
        )
        with relaxed_transaction(self.alias):
            event.save(using=self.alias, force_insert=True)
            Event.objects.using(self.alias).filter(pk__lte=event.pk - KEPT_EVENTS).delete()

    def measure(self, *measured: tuple[float, Measurements]) -> None:
        """Add each (time, measurements) pair to the sample for that time, in one transaction."""
        with relaxed_transaction(self.alias):
            for at, sample in measured:
                self._add(at, sample)

    def _add(self, at: float, measured: Measurements) -> None:
        """Add to the sample for the time `at`, overwriting an older sample in the same slot."""
        start = at - at % SAMPLE_SECONDS
        slot = int(start // SAMPLE_SECONDS) % SAMPLES
        rows = Sample.objects.using(self.alias).select_for_update().filter(pk=slot)
        row = rows.first()
        if row is None:
            # Another process may be creating the row too, so read the one that was stored.
            insert_if_missing(self.alias, Sample(slot=slot, at=start))
            row = rows.get()
        if row.at != start:
            row = Sample(slot=slot, at=start)
        for name, value in asdict(measured).items():
            before = getattr(row, name)
            setattr(row, name, before + value if name in SUMS else max(before, value))
        row.save(using=self.alias, force_update=True)

    def events(self, limit: int) -> list[Event]:
        """The newest first."""
        return list(Event.objects.using(self.alias)[:limit])

    def subjects_around(self, now: float, seconds: float, kind: str, **fields: str) -> list[str]:
        """The subjects of recent events. A clock that was fast has left events in the future."""
        times = (now - seconds, now + seconds)
        events = Event.objects.using(self.alias).filter(kind=kind, at__range=times, **fields)
        return sorted(set(events.values_list("subject", flat=True)))

    def latest_event(self, *kinds: str) -> Event | None:
        """The newest event of one of these kinds."""
        return Event.objects.using(self.alias).filter(kind__in=kinds).first()

    def disagreement(self) -> str:
        """The node whose values differed in the last comparison; "" if there is none."""
        event = self.latest_event("disagreement", "agreement")
        return event.subject if event and event.kind == "disagreement" else ""

    def samples(self, now: float) -> list[Sample]:
        """The samples of the last hour, the oldest first."""
        since = now - SAMPLES * SAMPLE_SECONDS
        return list(Sample.objects.using(self.alias).filter(at__gt=since, at__lte=now))
