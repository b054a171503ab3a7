"""An editor who always presses the highlighted button gets the prices of the model in `layers.py`.

These histories are dense: six edits share five dates, so they overlap, and begin or end together.
An edit that the highlighted button does not store is left out of the model.

RAFT_CONFIG_TEST_HISTORIES=100:200 tries the seeds in that range, and `-s` shows the counts.
"""

import math
import os
import random
from collections import Counter
from copy import deepcopy
from itertools import count

import pytest

from raft_config import config, history
from raft_config.history.states import current_state
from tests.app.admin.conftest import HISTORY, SCHEDULES, text_of
from tests.support.html_forms import highlighted_button, read_form

from .conftest import CLINICS, PAGE, at, by_clinic, prices, when
from .layers import Layer, is_live, price_at

EDITS = 6
DATES = (10, 20, 30, 40, 50)
LENGTH = 60
"""How many steps of the clock a history takes."""


class DenseHistory:
    def __init__(self, seed, editor, wait, now):
        self.chance = random.Random(seed)
        self.editor = editor
        self.wait = wait
        self.first = self.now = now
        self.new_prices = count(100)
        config.PRICE = by_clinic(60, north=80, south=70)
        self.layers = [Layer({"base": 60, "north": 80, "south": 70, "east": None}, now)]
        self.before_last_edit = None
        """The layers that an undo restores."""
        self.story = []
        self.counts = Counter()

    def is_right(self):
        for _edit in range(EDITS):
            next_step = self.now + self.chance.choice([1, 1, 1, 1, 1, 8])
            if next_step in self._dates():
                next_step += 1
            if not self._agrees_until(next_step):
                return False
            self._edit()
            if not self._agrees_until(self.now):
                return False
        return self._agrees_until(self.first + LENGTH - 1)

    def _agrees_until(self, last):
        for now in [*(date for date in self._dates() if date < last), last]:
            if now in self._dates():
                self.before_last_edit = None
            self.now = now
            self.wait(now)
            expected = tuple(price_at(self.layers, clinic, now) for clinic in CLINICS)
            if prices() != expected:
                self.story.append(f"at {now - self.first}: {prices()} instead of {expected}")
                return False
        return True

    def _dates(self):
        return [self.first + date for date in DATES if self.first + date > self.now]

    def _edit(self):
        edits = [self._set] * 6
        edits += [self._cancel, self._move, self._move] if self._scheduled() else []
        edits += [self._end, self._keep, self._move_end] if self._running() else []
        edits += [self._undo] * 2 if self.before_last_edit else []
        edit = self.chance.choice(edits)
        layers = deepcopy(self.layers)
        is_stored = edit()
        self.counts["stored" if is_stored else "not stored"] += 1
        if is_stored:
            self.before_last_edit = None if edit == self._undo else layers
        else:
            self.layers = layers

    # -- the edits. Each changes the model, and returns whether the admin has stored it.

    def _set(self):
        start, end = self._period(self.chance.choice([False, True]), self.chance.random() < 0.4)
        part = self.chance.choice(["base", *CLINICS])
        price = next(self.new_prices)
        rules = [text for text, _value in current_state("PRICE").cases]
        rule = f"clinic is {part}"
        row = [*rules, rule].index(rule)
        if part == "base":
            typed = {"value-PRICE": price}
        elif rule in rules and self.chance.random() < 0.15:
            price = None
            typed = {f"if-{row}": ""}
        else:
            typed = {f"if-{row}": rule, f"then-{row}": price}
        self.layers.append(Layer({part: price}, start or self.now, end or math.inf))
        return self._send(f"{part} {price}", PAGE, typed, start, end)

    def _move(self):
        schedule_id, layers = self.chance.choice(self._scheduled())
        what = f"move {self._in_words(layers)}"
        start, end = self._period(self.chance.random() < 0.8, layers[0].end < math.inf)
        for layer in layers:
            self.layers.remove(layer)
            self.layers.append(Layer(layer.parts, start or self.now, end or math.inf))
        return self._send(what, f"{SCHEDULES}{schedule_id}/edit/", {}, start, end)

    def _move_end(self):
        schedule_id, layers = self.chance.choice(self._running())
        what = f"move the end of {self._in_words(layers)}"
        end = self.chance.choice(self._dates())
        for layer in layers:
            layer.end = end
        return self._send(what, f"{SCHEDULES}{schedule_id}/edit/", {}, None, end)

    def _cancel(self):
        schedule_id, layers = self.chance.choice(self._scheduled())
        for layer in layers:
            self.layers.remove(layer)
        return self._confirm(
            f"cancel {self._in_words(layers)}", f"{SCHEDULES}{schedule_id}/cancel/"
        )

    def _keep(self):
        schedule_id, layers = self.chance.choice(self._running())
        what = f"keep {self._in_words(layers)}"
        for layer in layers:
            layer.end = math.inf
        return self._confirm(what, f"{SCHEDULES}{schedule_id}/cancel/")

    def _end(self):
        schedule_id, layers = self.chance.choice(self._running())
        for layer in layers:
            layer.ended_early = self.now
        return self._confirm(f"end {self._in_words(layers)}", f"{SCHEDULES}{schedule_id}/end/")

    def _undo(self):
        self.layers = self.before_last_edit
        last = max(record.index for record in [*history.changes(), *history.plans()])
        return self._confirm("undo", f"{HISTORY}{last}/revert/")

    def _period(self, has_start, has_end):
        dates = self._dates()
        if has_start and has_end and len(dates) > 1:
            return sorted(self.chance.sample(dates, 2))
        date = self.chance.choice(dates)
        return (None, date) if has_end else (date if has_start else None, None)

    def _scheduled(self):
        coming = [layer for layer in self.layers if layer.start > self.now]
        return self._with_ids(coming, lambda layer: (layer.start, layer.end))

    def _running(self):
        live = [layer for layer in self.layers if is_live(layer, self.layers, self.now)]
        temporary = [layer for layer in live if layer.end < math.inf]
        return self._with_ids(temporary, lambda layer: (layer.end, None))

    def _with_ids(self, layers, times_of):
        """The rows of the schedule with their layers, if their times tell them apart."""
        ids = {}
        for row in history.scheduled():
            start = self._step(row.apply_at)
            end = None if row.end_of else self._step(row.expires_at)
            ids.setdefault((start, end), []).append(row.schedule_id)
        found = []
        for times, (schedule_id, *others) in sorted(ids.items(), key=repr):
            own = [layer for layer in layers if times_of(layer) == times]
            if own and not others:
                found.append((schedule_id, own))
        return found

    def _step(self, timestamp):
        return next((date for date in self._dates() if at(date).timestamp() == timestamp), math.inf)

    def _in_words(self, layers):
        return " and ".join(str(layer.parts) for layer in layers)

    # -- the forms

    def _send(self, what, url, typed, start, end):
        times = [time and time - self.first for time in (start, end)]
        self.story.append(f"at {self.now - self.first}: {what}, from {times[0]} until {times[1]}")
        index = config.meta.index
        page = self.editor.client.post(url, self.editor.form(url) | typed | when(start, end))
        if page.status_code != 302:
            self._answer(page)
        return config.meta.index > index

    def _confirm(self, what, url):
        self.story.append(f"at {self.now - self.first}: {what}")
        index = config.meta.index
        self._answer(self.editor.client.get(url, follow=True))
        return config.meta.index > index

    def _answer(self, page):
        button = highlighted_button(page.text)
        self.story[-1] += f" [{button.label if button else page.status_code}]"
        if button and button.fields is not None and "_edit" not in button.fields:
            form = read_form(page.text) | button.fields
            response = self.editor.client.post(page.wsgi_request.get_full_path(), form)
            assert response.status_code == 302, (self.story, text_of(response))


def try_histories(editor, wait, seeds):
    """Return the stories of the wrong histories by seed, and how many edits were stored."""
    wrong = {}
    counts = Counter()
    for number, seed in enumerate(seeds):
        wait(number * LENGTH)
        dense = DenseHistory(seed, editor, wait, number * LENGTH)
        if not dense.is_right():
            wrong[seed] = dense.story
            print(seed, *dense.story, sep="\n    ")  # noqa: T201
        counts += dense.counts
    print(f"{len(seeds) - len(wrong)} of {len(seeds)} are right. Edits: {dict(counts)}")  # noqa: T201
    return wrong, counts


@pytest.mark.parametrize(
    "seeds",
    [[1075], pytest.param([20, 1099, 2034, 2046, 2056, 2092, 2096], marks=pytest.mark.long)],
)
def test_histories_with_rare_overlaps_are_right(editor, wait, seeds):
    wrong, _counts = try_histories(editor, wait, seeds)
    assert not wrong


@pytest.mark.long
def test_95_of_100_histories_are_right_and_most_edits_are_stored(editor, wait):
    seeds = range(*map(int, os.environ.get("RAFT_CONFIG_TEST_HISTORIES", "0:100").split(":")))
    wrong, counts = try_histories(editor, wait, seeds)
    assert len(wrong) <= 0.05 * len(seeds)
    assert counts["stored"] >= 0.75 * counts.total()
