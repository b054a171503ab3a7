"""Replaces the name of a user or a group in rules and named lists, so they mean the same people.

It is a `Rewrite`, because an ordinary change would end temporary values and roll-outs, need an
approval, and miss the scheduled changes.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final

from ...conf import get_config
from ...exceptions import ConflictError, SchemaError
from ...history.comments import RENAMED
from ...history.scheduled_values import with_rules
from ...live.cache import latest
from ...live.segment_uses import uses_in
from ...node.node import get_node
from ...schema import declared, present_names, setting_of
from ...schema.conditions.checks import distinct_conditions
from ...schema.conditions.conditional import Clause, Condition, parse_condition
from ...schema.conditions.operators import EQUALITIES
from ...schema.stored_format import ROLLOUT, StoredCondition, parse_cases, with_fields
from ...schema.strict_json import parse_json
from ...state_machine import Origin, Rewrite, State, has_conditions, is_internal, text_key
from ...storage.state_machine import DatabaseMachine
from ..building.command_builder import Author
from ..checking.missing_names import names_by_setting
from .maintenance import Rewriting

logger = logging.getLogger("raft_config")

MAX_ATTEMPTS: Final = 30


@dataclass(frozen=True, slots=True)
class Rename:
    """A user or a group that has a new name."""

    attribute: str
    """As in a rule: "user" or "group"."""
    old: str
    new: str

    def follow(self, timeout_seconds: float | None = None) -> bool:
        """Rewrite the stored and the scheduled values, and log those that keep the old name.

        Return False if other nodes have joined, whose users may differ. Raises like `config.set`.
        """
        is_alone = get_node().state.is_alone
        if not self._may_be_named():
            return is_alone
        if is_alone:
            self._rewrite(timeout_seconds)
        for setting, names in names_by_setting(self.attribute).items():
            if self.old in names:
                text = "%s still names the %s %r, now called %r. Correct it."
                logger.warning(text, setting, self.attribute, self.old, self.new)
        return is_alone

    def _may_be_named(self) -> bool:
        """A quick test that parses no rule. Most renames concern none."""
        # Quoting and JSON may escape any other character.
        words = re.findall("[A-Za-z0-9]+", self.old)
        for _name, text in DatabaseMachine(get_config().database).settings().texts():
            if all(word in text for word in words):
                return True
        # A named list may also come from its default, or from the environment.
        list_names = [name for name, setting in declared().items() if setting.segment]
        named_lists = filter(None, map(latest().find_list, list_names))
        return any(self.old in named_list.texts for named_list in named_lists)

    def _rewrite(self, timeout_seconds: float | None) -> None:
        comment = RENAMED[self.attribute] % {"old_name": self.old, "new_name": self.new}
        machine = DatabaseMachine(get_config().database)
        # A `Rewrite` silently skips a value that has changed in the meantime, so look again.
        for _attempt in range(MAX_ATTEMPTS):
            texts = self._new_texts(machine.settings())
            if not texts:
                return
            author = Author("", comment, Origin.MAINTENANCE, timeout_seconds=timeout_seconds)
            Rewriting(Rewrite("", texts)).make(author)
        raise ConflictError((self.old,))

    def _new_texts(self, state: State) -> dict[str, str]:
        """The `Rewrite.texts`."""
        lists = self._lists_in(state)
        texts = {}
        for name, text in state.texts():
            if is_internal(name):
                continue
            # The value stays as it is if a later release wrote it, or if it would become invalid.
            with suppress(SchemaError):
                if present_names().get(name, name) in lists:
                    new_text = self._rewritten_list(name, text)
                else:
                    new_text = self._rewritten_rules(text)
                if new_text != text:
                    texts[text_key(name, text)] = new_text
        return texts

    def _lists_in(self, state: State) -> set[str]:
        """The named lists whose items mean only users, or only groups.

        In a list that is also compared with another attribute, a new item could let others in.
        """
        uses = uses_in(with_rules(state).texts())
        compared = {use.segment for use in uses if use.attribute == self.attribute}
        compared_otherwise = {use.segment for use in uses if use.attribute != self.attribute}
        return compared - compared_otherwise

    def _rewritten_list(self, name: str, text: str) -> str:
        items = parse_json(text).get("value")
        if not isinstance(items, list):
            return text
        names = [str(item) for item in items]
        if self.old not in names or self.new in names:
            return text
        new_items = [self._item_like(item) if str(item) == self.old else item for item in items]
        new_text = with_fields(text, {"value": new_items})
        if setting := setting_of(name):
            setting.decode(new_text)  # raises if the new name is not of the list's type
        return new_text

    def _item_like(self, item: Any) -> Any:
        """The new name as an item of the same list. Usernames may be numbers."""
        if isinstance(item, int):
            with suppress(ValueError):
                if str(int(self.new)) == self.new:
                    return int(self.new)
        return self.new

    def _rewritten_rules(self, text: str) -> str:
        names = set(self._names_in(text))
        # With both names, an editor has prepared for the rename, or the rules mean two accounts.
        if self.old not in names or self.new in names:
            return text
        return self._with_new_name(text)

    def _names_in(self, text: str) -> Iterator[str]:
        """The names in the rules of an encoded value, and in those of its roll-out."""
        if not has_conditions(text):
            return
        conditions = [condition for condition, _value in parse_cases(text)[2]]
        if rollout := parse_json(text).get(ROLLOUT):
            conditions += [StoredCondition(step["condition"]) for step in rollout["steps"]]
            yield from self._names_in(rollout["before"])
        for condition in conditions:
            for clause in filter(self._has_names, parse_condition(condition).clauses):
                yield from clause.operands

    def _has_names(self, clause: Clause) -> bool:
        return clause.attribute == self.attribute and clause.operator in EQUALITIES

    def _with_new_name(self, text: str) -> str:
        """Raises SchemaError if a rule becomes unreachable: no save could store it again."""
        if self.old not in self._names_in(text):
            return text
        content = parse_json(text)
        for rule in content.get("if", ()):
            match rule:
                case [str(condition), *_]:
                    rule[0] = self._rewritten_condition(condition)
        if rollout := content.get(ROLLOUT):
            rollout["before"] = self._with_new_name(rollout["before"])
            for step in rollout["steps"]:
                step["condition"] = self._rewritten_condition(step["condition"])
        new_text = with_fields(text, content)
        distinct_conditions(condition for condition, _value in parse_cases(new_text)[2])
        return new_text

    def _rewritten_condition(self, text: str) -> str:
        condition = parse_condition(StoredCondition(text))
        clauses = tuple(map(self._rewritten_clause, condition.clauses))
        if clauses == condition.clauses:
            return text
        new_text = str(Condition(clauses))
        # Customers choose their names, and no name may change what the rest of the rule means.
        if parse_condition(new_text).clauses != clauses:
            raise SchemaError("cannot be written with this name")
        return new_text

    def _rewritten_clause(self, clause: Clause) -> Clause:
        if not self._has_names(clause):
            return clause
        names = (self.new if name == self.old else name for name in clause.operands)
        return replace(clause, operands=tuple(names))
