"""The demo's banner as a price with rules, and what its editors mean each visitor to get."""

from __future__ import annotations

import itertools
import json
import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

import requests

from benchmarks.nodes import Agent, wait_for

EDITOR = f"{__package__}.editor"
LANGUAGES = ("en", "de", "fr")
SOON = "+5s"
PATIENCE_SECONDS = 120


class RefusedError(Exception):
    """A command has changed nothing."""


def call(agent: Agent, function: str, **arguments: object) -> Any:
    answer = agent.ask(call=f"{EDITOR}.{function}", arguments=arguments)
    assert "error" not in answer, answer
    return answer["result"]


def run(agent: Agent, *words: str) -> Any:
    """What a subcommand of `raft_config` says in the agent's release."""
    answer = call(agent, "run", words=[*words, "--json"])
    if "refusal" in answer:
        raise RefusedError(answer["refusal"])
    return json.loads(answer["output"])


def price_on_page(url: str, language: str) -> str | None:
    """None while the server is starting."""
    with suppress(requests.ConnectionError):
        page = requests.get(url, headers={"Accept-Language": language}, timeout=PATIENCE_SECONDS)
        page.raise_for_status()
        return re.search(r'class="banner"><p>(.*?)</p>', page.text)[1]
    return None


class Prices:
    """Each price is used only once, so an old one that comes back is noticed."""

    def __init__(self, agent: Agent) -> None:
        self._unused = (f"{number} euros" for number in itertools.count(1))
        self.base = next(self._unused)
        self.rules: dict[str, str] = {}
        run(agent, "set", "BANNER", self.base)
        self.set_rule(agent, "de")

    def schedule(self, agent: Agent, start: str = SOON) -> str:
        """Schedule a plain price, and return it."""
        price = next(self._unused)
        run(agent, "set", "BANNER", price, f"--apply-at={start}")
        return price

    def set_rule(self, agent: Agent, language: str) -> None:
        price = next(self._unused)
        run(agent, "set-rule", "BANNER", f"language is {language}", price)
        self.rules[language] = price

    def remove_rule(self, agent: Agent, language: str) -> None:
        run(agent, "remove-rule", "BANNER", f"language is {language}")
        del self.rules[language]

    def edit_rules(self, agent: Agent) -> None:
        """Change one rule, and add or remove another."""
        self.set_rule(agent, "de")
        if "fr" in self.rules:
            self.remove_rule(agent, "fr")
        else:
            self.set_rule(agent, "fr")

    def meant(self, base: str) -> dict[str, str]:
        return dict.fromkeys(LANGUAGES, base) | self.rules

    def check_pages(self, urls: Iterable[str], base: str) -> None:
        """Wait for this base price, and compare what each visitor gets from each server."""
        for url in urls:
            wait_for(lambda url=url: price_on_page(url, "en") == base, PATIENCE_SECONDS)
            with suppress(TimeoutError):  # the last edit may follow the price within a moment
                wait_for(lambda url=url: self._on_pages(url) == self.meant(base), 10)
            assert self._on_pages(url) == self.meant(base), url
        self.base = base

    def check_future(self, agent: Agent, time: str, base: str) -> None:
        found = {
            language: call(agent, "value_at", name="BANNER", time=time, language=language)
            for language in LANGUAGES
        }
        assert found == self.meant(base)

    def _on_pages(self, url: str) -> dict[str, str | None]:
        return {language: price_on_page(url, language) for language in LANGUAGES}
