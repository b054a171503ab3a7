"""Lays out the diagram and the graphs of the cluster page, for the SVG in the templates.

There are no colours here: the style sheet has them, for light and dark.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from django.utils.formats import number_format
from django.utils.translation import gettext as _

from ...cluster.report.observation import MemberOverview
from ...cluster.report.overview import ClusterOverview
from ...cluster.report.survey import PAGE_SECONDS
from ...cluster.report.wrong_databases import wrong_database
from ...models import Sample
from ...storage.journal_tables import SAMPLE_SECONDS, SAMPLES

WIDTH = 520
CENTRE_X, CENTRE_Y = 260, 158
RADIUS_X, RADIUS_Y = 172, 104
NODE_RADIUS = 34

PART_OF_URL = re.compile(r"(?<=/)(?=[^/])|(?<=\.)(?=[a-zA-Z])")

GRAPH_WIDTH, GRAPH_HEIGHT = 300, 72
HOUR = SAMPLES * SAMPLE_SECONDS
MAX_GAP_SECONDS = 3 * SAMPLE_SECONDS
"""A longer gap between two samples breaks the line of a graph."""


# -- the nodes and the links between them


@dataclass(frozen=True, slots=True)
class NodeMarker:
    """A node in the diagram."""

    seen: MemberOverview
    x: float
    y: float
    kind: str
    """How the node is drawn: leader, voter, learner, unsure or down."""
    role: str
    detail: str

    @property
    def role_y(self) -> int:
        """Labels go on the outside, where no link crosses them."""
        return -60 if self.y < CENTRE_Y - 1 else 52

    @property
    def detail_y(self) -> int:
        return self.role_y + 16

    @property
    def address_parts(self) -> list[str]:
        """The node's URL, split where a line may break: after slashes and dots in host names."""
        return [part for part in PART_OF_URL.split(self.seen.member.address) if part]


@dataclass(frozen=True, slots=True)
class Link:
    """The line between the leader and another node, from the edge of one circle to the other."""

    x1: float
    y1: float
    x2: float
    y2: float
    kind: str
    """up, behind or down."""


@dataclass(frozen=True, slots=True)
class Drawing:
    markers: tuple[NodeMarker, ...]
    links: tuple[Link, ...]
    description: str
    """The diagram's alternative text."""

    @property
    def view_box(self) -> str:
        """The bounding box, including the labels."""
        top = min((marker.y for marker in self.markers), default=CENTRE_Y) - 78
        bottom = max((marker.y for marker in self.markers), default=CENTRE_Y) + 76
        return f"0 {top:.0f} {WIDTH} {bottom - top:.0f}"


def draw(overview: ClusterOverview) -> Drawing:
    """Draw the nodes in a ring, in the order of their ids, so that each keeps its place."""
    markers = tuple(_marker(overview, seen, place) for place, seen in enumerate(overview.nodes))
    leader = next((marker for marker in markers if marker.seen.node_id == overview.leader_id), None)
    links = []
    if leader is not None:
        links = [_link(leader, marker) for marker in markers if marker is not leader]
    description = "; ".join(
        f"{marker.seen.node_id}: {marker.role}, {marker.detail}" for marker in markers
    )
    return Drawing(markers, tuple(links), description)


def _marker(overview: ClusterOverview, seen: MemberOverview, place: int) -> NodeMarker:
    count = len(overview.nodes)
    x: float = CENTRE_X
    y: float = CENTRE_Y
    if count != 1:
        angle = math.tau * place / max(count, 1) - math.pi / 2
        x = round(CENTRE_X + RADIUS_X * math.cos(angle), 1)
        y = round(CENTRE_Y + RADIUS_Y * math.sin(angle), 1)
    kind, role = _kind(overview, seen)
    detail = _detail(seen)
    if overview.is_out_of_contact and overview.doubt and seen.is_up:
        kind = "unsure"
        if seen.lag_entries is None:
            detail = _("may be behind")
    return NodeMarker(seen=seen, x=x, y=y, kind=kind, role=role, detail=detail)


def _kind(overview: ClusterOverview, seen: MemberOverview) -> tuple[str, str]:
    if fault := database_fault(overview, seen):
        return "down", fault
    if not seen.is_up:
        return _trouble(seen)
    if seen.node_id == overview.leader_id:
        return "leader", _("leader")
    if not seen.member.is_voter:
        return "learner", _("learner")
    is_campaigning = seen.facts is not None and "candidate" in seen.facts.role
    return "voter", _("candidate") if is_campaigning else _("follower")


def database_fault(overview: ClusterOverview, seen: MemberOverview) -> str:
    """For a node that answers, but takes no part because of its database: why; otherwise ""."""
    if seen.is_rolled_back:
        return _("older copy")
    if seen.is_up or seen.facts is None:
        return ""
    if seen.facts.write_fault:
        return _("database fails")
    if wrong_database(overview, seen, seen.facts):
        return _("different database")
    return ""


def _trouble(seen: MemberOverview) -> tuple[str, str]:
    """How to draw a node that is out of contact, and why it is."""
    if seen.refuses:
        return "down", _("messages are refused")
    if seen.has_timed_out:
        return "unsure", _no_answer_in_time()
    return "down", _("no contact") if seen.facts else _("no answer")


def _no_answer_in_time() -> str:
    """For a node that may be slow rather than down."""
    return _("no answer within %s s") % number_format(PAGE_SECONDS)


def _detail(seen: MemberOverview) -> str:
    lag = seen.lag_entries
    if seen.disagrees:
        return _("disagrees")
    if seen.is_up and seen.has_timed_out:
        return _no_answer_in_time()
    if lag:
        return _("%d behind") % lag
    if seen.is_up and lag == 0:
        return _("up to date")
    return _("nothing known")


def _link(leader: NodeMarker, other: NodeMarker) -> Link:
    """From edge to edge, so that the line does not cross the labels in the circles."""
    length = math.hypot(other.x - leader.x, other.y - leader.y)
    along_x = (other.x - leader.x) / length * (NODE_RADIUS + 4)
    along_y = (other.y - leader.y) / length * (NODE_RADIUS + 4)
    if not other.seen.is_up:
        kind = "down"
    elif other.seen.lag_entries:
        kind = "behind"
    else:
        kind = "up"
    return Link(
        x1=round(leader.x + along_x, 1),
        y1=round(leader.y + along_y, 1),
        x2=round(other.x - along_x, 1),
        y2=round(other.y - along_y, 1),
        kind=kind,
    )


# -- the last hour


@dataclass(frozen=True, slots=True)
class Graph:
    """One measure over the last hour."""

    name: str
    title: str
    lines: tuple[str, ...]
    """The `d` attribute of each SVG path. A gap in the samples starts a new path."""
    area: tuple[str, ...]
    caption: str


Point = tuple[float, float]
"""A timestamp and a value."""


def graphs(samples: Sequence[Sample], now: float) -> list[Graph]:
    """The graphs of the samples, the newest at the right."""
    latencies = [
        (sample.at, sample.write_seconds / sample.writes) for sample in samples if sample.writes
    ]
    slowest = max((sample.slowest_seconds for sample in samples), default=0.0)
    with_progress = [sample for sample in samples if sample.commit_index or sample.term]
    commits = [
        (at, max(0, count) / interval)
        for at, count, interval in _increments(with_progress, "commit_index")
    ]
    elections = [
        (at, float(max(0, count))) for at, count, _interval in _increments(with_progress, "term")
    ]
    lag = [(sample.at, float(sample.lag_entries)) for sample in with_progress]
    election_count = int(sum(count for _at, count in elections))
    return [
        _graph("latency", _("Write latency"), latencies, now, _milliseconds, highest=slowest),
        _graph("commits", _("Commits per second"), commits, now, _short),
        _graph("lag", _("Entries behind"), lag, now, "{:.0f}".format),
        replace(
            _graph("elections", _("Elections"), elections, now, "{:.0f}".format),
            caption=_("%d in the last hour") % election_count,
        ),
    ]


def _milliseconds(seconds: float) -> str:
    return _("%s ms") % _short(seconds * 1000)


def _short(number: float) -> str:
    """Format a number with three significant digits, or as a whole number from 100 up."""
    return f"{number:.0f}" if number >= 100 else f"{number:.3g}"  # noqa: PLR2004


def _increments(samples: Iterable[Sample], column: str) -> Iterator[tuple[float, int, float]]:
    """Yield each sample's time, the column's growth since the previous one, and the interval."""
    for before, sample in pairwise(samples):
        if before.at < sample.at:
            yield (
                sample.at,
                getattr(sample, column) - getattr(before, column),
                sample.at - before.at,
            )


def _graph(
    name: str,
    title: str,
    points: Sequence[Point],
    now: float,
    in_words: Callable[[float], str],
    *,
    highest: float | None = None,
) -> Graph:
    top = max((value for _at, value in points), default=0.0)
    runs = list(_runs(points))
    lines = tuple(_path(run, now, top) for run in runs)
    caption = _("none yet")
    if points:
        figures = {"latest": in_words(points[-1][1]), "highest": in_words(highest or top)}
        caption = _("now %(latest)s, at most %(highest)s") % figures
    return Graph(
        name=name,
        title=title,
        lines=lines,
        area=tuple(_area_path(run, line, now) for run, line in zip(runs, lines, strict=True)),
        caption=caption,
    )


def _runs(points: Iterable[Point]) -> Iterator[list[Point]]:
    """Split the points into runs that are close enough in time to be joined by a line."""
    run: list[Point] = []
    for point in points:
        if run and point[0] - run[-1][0] > MAX_GAP_SECONDS:
            yield run
            run = []
        run.append(point)
    if run:
        yield run


def _path(run: Sequence[Point], now: float, top: float) -> str:
    places = [(_x(at, now), _y(value, top)) for at, value in run]
    if len(places) == 1:  # a zero-length line would be invisible
        x, y = places[0]
        places = [(x - 1, y), (x + 1, y)]
    return "M" + " L".join(f"{x:.1f} {y:.1f}" for x, y in places)


def _area_path(run: Sequence[Point], line: str, now: float) -> str:
    first, last = _x(run[0][0], now), _x(run[-1][0], now)
    return f"{line} L{last:.1f} {GRAPH_HEIGHT} L{first:.1f} {GRAPH_HEIGHT} Z"


def _x(at: float, now: float) -> float:
    return max(0.0, min(1.0, 1 - (now - at) / HOUR)) * GRAPH_WIDTH


def _y(value: float, top: float) -> float:
    return GRAPH_HEIGHT - 2 - (value / top if top else 0.0) * (GRAPH_HEIGHT - 8)
