"""OpenTelemetry spans for a write that passes through several nodes.

    raft_config.write                  the node that received the write
      raft_config.propose              forwarded to the leader, and handled there
        raft_config.raft               its entry, sent to each follower, and stored there

A `traceparent` header carries the trace from node to node. It is not signed, because nothing
depends on it: it is read after the signature was verified, and only names spans. Work that belongs
to no write (heartbeats, elections, status requests) makes no span. Writes that are sent together
share the trace of the first one.

Without `opentelemetry-api`, or until the project has set a provider, no span is made.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any, ParamSpec

try:
    from opentelemetry import context, trace
    from opentelemetry.trace import SpanKind, Status, StatusCode
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
except ImportError:
    # `opentelemetry` is a namespace package: it can exist without the API in it.
    IS_AVAILABLE = False
else:
    IS_AVAILABLE = True
    # Not the project's own propagator, whose baggage is not meant for other nodes.
    _propagator = TraceContextTextMapPropagator()
    _tracer = trace.get_tracer("raft_config")

HEADERS = ("traceparent", "tracestate")

Arguments = ParamSpec("Arguments")


def writing(node_id: str) -> AbstractContextManager[object]:
    """Start the span of a write that this node received, within the trace of its request."""
    if not IS_AVAILABLE or isinstance(trace.get_tracer_provider(), trace.ProxyTracerProvider):
        return nullcontext()
    return _span("raft_config.write", SpanKind.INTERNAL, {"raft_config.node": node_id})


def asking(name: str, peer: str) -> AbstractContextManager[object]:
    """Start the span of a request to a peer, if there is a trace to continue."""
    if not is_traced():
        return nullcontext()
    return _span(f"raft_config.{name}", SpanKind.CLIENT, {"raft_config.peer": peer})


def headers() -> dict[str, str]:
    """Return the headers with which a peer continues this trace."""
    carrier: dict[str, str] = {}
    if is_traced():
        _propagator.inject(carrier)
    return carrier


def answering(
    name: str, node_id: str, received: Mapping[str, str]
) -> AbstractContextManager[object]:
    """Start the span of a request from a peer, if its headers name a trace."""
    if not IS_AVAILABLE or "traceparent" not in received:
        return nullcontext()
    carrier = {header: received.get(header, "") for header in HEADERS}
    parent = _propagator.extract(carrier)
    return _span(f"raft_config.{name}", SpanKind.SERVER, {"raft_config.node": node_id}, parent)


def with_current_trace(function: Callable[Arguments, None]) -> Callable[Arguments, None]:
    """Wrap a function so that another thread runs it within the current trace."""
    if not is_traced():
        return function
    trace_context = context.get_current()

    def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> None:
        token = context.attach(trace_context)
        try:
            function(*args, **kwargs)
        finally:
            context.detach(token)

    return call


def is_traced() -> bool:
    return IS_AVAILABLE and trace.get_current_span().get_span_context().is_valid


@contextmanager
def _span(name: str, kind: Any, facts: Mapping[str, str], parent: Any = None) -> Iterator[None]:
    """Start a span. On an error it records the class only: the message may contain a value."""
    with _tracer.start_as_current_span(
        name,
        context=parent,
        kind=kind,
        attributes=facts,
        record_exception=False,
        set_status_on_exception=False,
    ) as span:
        try:
            yield
        except Exception as error:
            span.set_status(Status(StatusCode.ERROR, type(error).__name__))
            raise
