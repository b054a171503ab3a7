"""Random histories give each clinic the price that the model of `layers.py` predicts.

RAFT_CONFIG_TEST_HISTORIES=100:1100 tries the seeds in that range instead of the usual few.
"""

import math
import os
import random
from itertools import count

import pytest

from raft_config import config, history, proposals
from raft_config.history.states import current_state
from tests.app.admin.conftest import HISTORY, SCHEDULES, changed
from tests.support.html_forms import read_form

from .conftest import CLINICS, PAGE, at, by_clinic, prices, when
from .layers import Layer, price_at

STEPS = 6
LENGTH = 60
"""How many steps of the clock a history takes."""


class Script:
    """Makes each change from Python, where a `Conditional` means the whole value."""

    def set_base(self, price, start, end):
        config.set("PRICE", price, apply_at=start and at(start), expires_at=end and at(end))
        return {"base": price}

    def set_rule(self, clinic, price, start):
        state = current_state("PRICE")
        rules = {text.split()[-1]: value for text, value in state.cases} | {clinic: price}
        config.set("PRICE", by_clinic(state.value, **rules), apply_at=start and at(start))
        return dict.fromkeys(CLINICS) | rules | {"base": state.value}

    def cancel(self, schedule_id):
        return proposals.cancel_schedule(schedule_id)

    def undo(self, index):
        return config.revert(index, force=True)

    def end(self, schedule_id):
        return proposals.end_now(schedule_id)


class Admin:
    """Edits one part on the page. If asked, it keeps both, or else stores nothing."""

    def __init__(self, editor):
        self.editor = editor

    def set_base(self, price, start, end):
        form = self.editor.form(PAGE) | {"value-PRICE": price} | when(start, end)
        return self._save(form, {"base": price})

    def set_rule(self, clinic, price, start):
        form = self.editor.form(PAGE) | when(start)
        texts = [text for text, _value in current_state("PRICE").cases]
        rule = f"clinic is {clinic}"
        row = [*texts, rule].index(rule)
        form |= {f"if-{row}": rule, f"then-{row}": price} if price else {f"if-{row}": ""}
        return self._save(form, {clinic: price})

    def _save(self, form, parts):
        review = self.editor.client.post(PAGE, form)
        if review.status_code == 302:
            return parts
        offers = {offer.key.split()[0]: offer.key for offer in review.context["offers"]}
        if review.context["interpretations"]:
            offers["edit"] = "interrupt"
        if "edit" in offers:
            answer = {"_offer": offers["edit"]}
        elif self._asks(review):
            return None
        else:
            answer = {}
        self.editor.post(PAGE, changed(read_form(review.text), **answer))
        return parts

    def _asks(self, page):
        is_loss = any(one.kind == "edit_undone" for one in page.context["consequences"])
        return is_loss or page.context.get("overridden")

    def _confirm(self, url):
        page = self.editor.get(url)
        return not self._asks(page) and self.editor.post(url, read_form(page.text))

    def cancel(self, schedule_id):
        return self._confirm(f"{SCHEDULES}{schedule_id}/cancel/")

    def undo(self, index):
        return self._confirm(f"{HISTORY}{index}/revert/")

    def end(self, schedule_id):
        return self._confirm(f"{SCHEDULES}{schedule_id}/end/")


class History:
    def __init__(self, seed, interface, wait, now):
        self.chance = random.Random(seed)
        self.interface = interface
        self.wait = wait
        self.now = now
        self.last = now + LENGTH - 1
        # Changes are made at even steps, and are due at odd ones, each at its own.
        self.free_times = self.chance.sample(range(now + 1, self.last, 2), LENGTH // 2 - 1)
        self.new_prices = count(100)
        config.PRICE = by_clinic(60, north=80, south=70)
        self.layers = [Layer({"base": 60, "north": 80, "south": 70, "east": None}, now)]
        self.cancelled = {}
        self.story = []

    def disagreement(self):
        for _step in range(STEPS):
            if not self._agrees_until(self.now + self.chance.choice([2, 2, 2, 4, 6])):
                return self.story
            actions = [self._set_base, self._set_base, self._set_rule, self._set_rule]
            actions += [self._cancel] * 2 if self._pending() else []
            actions += [self._end] if current_state("PRICE").end else []
            actions += [self._undo] * 4 if self._undoable() else []
            self.chance.choice(actions)()
            if not self._agrees_until(self.now):
                return self.story
        return None if self._agrees_until(self.last) else self.story

    def _agrees_until(self, last):
        times = {time for layer in self.layers for time in (layer.start, layer.end)}
        for now in sorted({time for time in times if self.now < time < last} | {last}):
            self.now = now
            self.wait(now)
            expected = tuple(price_at(self.layers, clinic, now) for clinic in CLINICS)
            if prices() != expected:
                self.story.append(f"at {now}: {prices()} instead of {expected}")
                return False
        return True

    def _times(self, how_many):
        times = [time for time in self.free_times if time > self.now][:how_many]
        self.free_times = [time for time in self.free_times if time not in times]
        return sorted(times)

    def _add(self, parts, start, end=None):
        self.story.append((self.now, parts, start, end))
        if parts:
            self.layers.append(Layer(parts, start or self.now, end or math.inf))

    def _set_base(self):
        start, end = self._times(2)
        start, end = self.chance.choice([(None, None), (end, None), (None, end), (start, end)])
        self._add(self.interface.set_base(next(self.new_prices), start, end), start, end)

    def _set_rule(self):
        clinic = self.chance.choice(CLINICS)
        has_rule = f"clinic is {clinic}" in dict(current_state("PRICE").cases)
        price = None if has_rule and self.chance.random() < 0.3 else next(self.new_prices)
        start = self.chance.choice([None, *self._times(1)])
        # If one editor removes a rule that another alters, the admin asks, but cannot keep both.
        rivals = [layer for layer in self._pending() if layer.parts.keys() == {clinic}]
        if all(bool(rival.parts[clinic]) == bool(price) for rival in rivals):
            self._add(self.interface.set_rule(clinic, price, start), start)

    def _pending(self):
        return [layer for layer in self.layers if layer.start > self.now]

    def _undoable(self):
        return [index for index, layer in self.cancelled.items() if layer.start > self.now]

    def _id_of(self, time):
        (row,) = [row for row in history.scheduled() if row.apply_at == at(time).timestamp()]
        return row.schedule_id

    def _cancel(self):
        layer = self.chance.choice(self._pending())
        schedule_id = self._id_of(layer.start)
        if self.interface.cancel(schedule_id):
            self.story.append((self.now, "cancel", layer.start))
            self.layers.remove(layer)
            self.cancelled[next(history.plans()).index] = layer

    def _undo(self):
        index = self.chance.choice(self._undoable())
        if self.interface.undo(index):
            self.layers.append(self.cancelled.pop(index))
            self.story.append((self.now, "undo", self.layers[-1].start))

    def _end(self):
        end = current_state("PRICE").end
        if self.interface.end(end.schedule_id):
            ending = [layer for layer in self.layers if layer.end < math.inf]
            (layer,) = [layer for layer in ending if at(layer.end).timestamp() == end.at]
            layer.ended_early = self.now
            self.story.append((self.now, "end", layer.end))


@pytest.mark.parametrize(("interface", "usual_seeds"), [("script", "0:8"), ("admin", "0:3")])
def test_each_clinic_gets_the_price_of_the_model(editor, wait, interface, usual_seeds):
    seeds = range(*map(int, os.environ.get("RAFT_CONFIG_TEST_HISTORIES", usual_seeds).split(":")))
    interface = Admin(editor) if interface == "admin" else Script()
    disagreements = {}
    for number, seed in enumerate(seeds):
        wait(number * LENGTH)
        if story := History(seed, interface, wait, number * LENGTH).disagreement():
            disagreements[seed] = story
    assert not disagreements, "\n".join(map(str, disagreements.items()))
