"""Keeps `{% cache %}` from giving one visitor's value of a setting to the others.

A fragment that reads a setting with rules is stored only if its key has that setting's value:

    {% cache 600 cart config.NEW %}
    {% setting "NEW" as is_new %}{% cache 600 cart is_new %}

An equal value is not enough, because `request.user.is_authenticated` is True too. The key must have
come from a read of that setting.

Such a variable counts as a read wherever the tag uses it, in its key or in its content.

A fragment gets no copies as a page does, because its text is the only place for a stamp.
Nothing is added to the key or to the stored text. So purging, other template engines and code that
reads the cache itself work as they do without the app.

`cache_hooks.wrap_cache_tag` calls `render_fragment`.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import Any, Final

from django.template import Context, Node

from ..compat import cache_node_parts, cache_node_with, scope_of, with_scope
from ..conf.isolation import wants_hints
from ..conf.problem_log import OngoingProblems
from ..live.detours import other_time
from ..live.visitor.visitors import fragment_reads

logger = logging.getLogger("raft_config")

Reads = list[tuple[str, Any]]
"""The name and the value of each read of a setting with rules."""

_VARIABLES: Final = "raft_config variables"
"""In a template's context: the variables that have got the value of a setting with rules."""

_logged: Final = OngoingProblems()


def render_fragment(render: Callable[..., str], node: Node, context: Context) -> str:
    """Render a `{% cache %}` tag. `render` is Django's own method."""
    name, key_parts, content = cache_node_parts(node)
    if other_time() is not None:  # the cache is for the present
        return str(content.render(context))
    key_reads: Reads = []
    watched_parts = [_KeyPart(part, key_reads) for part in key_parts]
    watched_content = _Content(name, content, key_reads)
    try:
        with _watching_variables(context):
            return render(cache_node_with(node, watched_parts, watched_content), context)
    except _NotStoredError as error:
        return error.text


class SettingVariableNode(Node):
    """`{% setting "NEW" as is_new %}`. It notes, beside the variable, which read has given it."""

    def __init__(self, node: Node, variable: str) -> None:
        self._node = node
        self._variable = variable

    def render(self, context: Context) -> str:
        text, reads = _call_noting_reads(self._node.render, context)
        context[_origin_key(self._variable)] = reads
        if reads:
            context[_VARIABLES] = {self._variable, *(context.get(_VARIABLES) or ())}
        return str(text)


class _WatchedVariables(dict[str, Any]):
    """A level of the context that repeats those variables, and notes each use as a read."""

    def __getitem__(self, variable: str) -> Any:
        reads = fragment_reads.get()
        if reads is not None:
            reads += self.get(_origin_key(variable), ())
        return super().__getitem__(variable)

    def __iter__(self) -> Iterator[str]:
        """With a method of its own, `Context.flatten` copies the items through `__getitem__`."""
        return super().__iter__()


def _watching_variables(context: Context) -> AbstractContextManager[None]:
    watched = _WatchedVariables()
    for variable in context.get(_VARIABLES) or ():
        scope = scope_of(context, variable)
        if origin := scope.get(_origin_key(variable)):  # else another tag has reused the name
            watched[variable] = scope.get(variable)
            watched[_origin_key(variable)] = origin
    return with_scope(context, watched) if watched else nullcontext()


class _KeyPart:
    """One of the tag's arguments that make the key. It adds the settings in it to `key_reads`."""

    def __init__(self, expression: Any, key_reads: Reads) -> None:
        self._expression = expression
        self._key_reads = key_reads

    def resolve(self, context: Context) -> Any:
        part, reads = _call_noting_reads(self._expression.resolve, context)
        for name, value in reads:
            if str(value) == str(part):  # a filter or a lookup may have dropped some of the value
                self._key_reads.append((name, value))
        return part


class _Content:
    """What is between the tags. Django renders it only if the cache does not have it."""

    def __init__(self, fragment_name: str, nodelist: Any, key_reads: Reads) -> None:
        self._fragment_name = fragment_name
        self._nodelist = nodelist
        self._key_reads = key_reads

    def render(self, context: Context) -> Any:
        text, reads = _call_noting_reads(self._nodelist.render, context)
        if all(read in self._key_reads for read in reads):
            return text
        # Nothing is missing if a value has changed meanwhile, could not be loaded, or has a time.
        in_key = dict(self._key_reads)
        read_names = {name for name, _value in reads if name.isidentifier()}
        missing = read_names - in_key.keys()
        if missing and wants_hints() and _logged.begins(f"{self._fragment_name} {min(missing)}"):
            logger.warning(
                "The fragment %(fragment)s is not cached, because it reads %(name)s, which has "
                'rules. To cache it, write {%% setting "%(name)s" as value %%} before its cache '
                "tag, and add that variable to the tag's arguments.",
                {"fragment": self._fragment_name, "name": min(missing)},
            )
        raise _NotStoredError(text)


class _NotStoredError(Exception):
    """Carries the rendered text past Django's `cache.set`."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.text = text


def _call_noting_reads(function: Callable[[Context], Any], context: Context) -> tuple[Any, Reads]:
    """Return the function's result and its reads. They count for a surrounding fragment too."""
    outer_reads = fragment_reads.get()
    reads: Reads = []
    token = fragment_reads.set(reads)
    try:
        return function(context), reads
    finally:
        fragment_reads.reset(token)
        if outer_reads is not None:
            outer_reads += reads


def _origin_key(variable: str) -> str:
    return f"raft_config origin of {variable}"  # no template can name a variable with spaces
