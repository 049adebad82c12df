"""Passes W3C trace context on, and joins OpenTelemetry if the application uses it.

OpenTelemetry is never imported here: that takes longer than importing this whole package, and a
program that has not imported it has no spans.
"""

from __future__ import annotations

import contextlib
import contextvars
import re
import sys
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from . import wire

OPENTELEMETRY = "opentelemetry.trace"
_PARENT = re.compile(
    r"(?!ff)([0-9a-f]{2})-((?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2})(-.*)?")
_STATE = re.compile(r"[\t -~]{1,512}")  # the length that W3C asks everyone to pass on


class Trace(NamedTuple):
    traceparent: str
    tracestate: str | None

    @property
    def sampled(self) -> bool:
        return bool(int(self.traceparent[-1], 16) & 1)


class _Traces(NamedTuple):
    explicit: Trace | None = None
    handled: Trace | None = None  # of the message
    span: object = None  # that stands for `handled` in OpenTelemetry


_NO_TRACES = _Traces()
_TRACES: contextvars.ContextVar[_Traces | None] = contextvars.ContextVar(
    "shardbus_traces", default=None)
current_traces = _TRACES.get  # bound once, because every message calls it


def parse(traceparent: object, tracestate: object) -> Trace | None:
    """Returns None for a malformed `traceparent`, and leaves out a malformed `tracestate`."""
    match = _PARENT.fullmatch(traceparent.strip(" \t")) if isinstance(traceparent, str) else None
    if match is None or (match[1] == "00" and match[3]):
        return None
    state = tracestate if isinstance(tracestate, str) and _STATE.fullmatch(tracestate) else None
    return Trace(f"00-{match[2]}", state)  # later versions begin with the same fields


@contextlib.contextmanager
def trace_context(traceparent: str | None, tracestate: str | None = None) -> Iterator[None]:
    """Sends these headers with the tells and asks that the block makes, instead of any others.

    It applies to the current thread or task, and to tasks that it creates. A `traceparent` that is
    None or malformed is ignored, so the headers of an HTTP request can be passed unchecked.
    """
    trace, traces = parse(traceparent, tracestate), _TRACES.get()
    token = _TRACES.set((traces or _NO_TRACES)._replace(explicit=trace) if trace else traces)
    try:
        yield
    finally:
        _TRACES.reset(token)


def outgoing_headers(type_name: str) -> dict[str, Any] | None:
    """Returns a new map with the trace headers for a message that is sent now, if it has any."""
    traces = _TRACES.get() or _NO_TRACES
    trace = traces.explicit or _of_current_span(traces.span) or traces.handled
    if trace is None or wire.is_internal(type_name):
        return None
    if trace.tracestate is None:
        return {"traceparent": trace.traceparent}
    return {"traceparent": trace.traceparent, "tracestate": trace.tracestate}


def handled() -> Trace | None:
    """Returns the trace context of the message whose handler runs, or has created this task."""
    return (_TRACES.get() or _NO_TRACES).handled


def begin_handler(calls: Iterable[wire.TurnCall]) -> None:
    """Nothing undoes this: the context variables must be the handler's own copy."""
    traces = [trace for _, _, _, headers, _ in calls if headers and (
        trace := parse(headers.get("traceparent"), headers.get("tracestate")))]
    if traces:
        # A batch can continue only one trace, so it takes one that is being recorded.
        trace = next((trace for trace in traces if trace.sampled), traces[0])
        _TRACES.set(_Traces(None, trace, _attach(trace)))


def leave_trace() -> None:
    """Keeps the trace in which a worker was started out of its handlers."""
    _TRACES.set(None)
    api = _api()
    if api is not None:
        _make_current(api, api.INVALID_SPAN)


def _api() -> Any:
    api = sys.modules.get(OPENTELEMETRY)
    # Another thread may be halfway through the import.
    return None if getattr(getattr(api, "__spec__", None), "_initializing", False) else api


def _of_current_span(message_span: object) -> Trace | None:
    api = _api()
    if api is None:
        return None
    span = api.get_current_span()
    if span is api.INVALID_SPAN or span is message_span:
        return None
    own = span.get_span_context()
    return parse(f"00-{own.trace_id:032x}-{own.span_id:016x}-{own.trace_flags:02x}",
                 own.trace_state and own.trace_state.to_header())


def _attach(trace: Trace) -> object:
    api = _api()
    if api is None:
        return None
    _, trace_id, span_id, flags = trace.traceparent.split("-")
    state = api.TraceState.from_header([trace.tracestate]) if trace.tracestate else api.TraceState()
    span = api.NonRecordingSpan(api.SpanContext(
        int(trace_id, 16), int(span_id, 16), True, api.TraceFlags(int(flags, 16)), state))
    _make_current(api, span)
    return span


def _make_current(api: Any, span: object) -> None:
    sys.modules["opentelemetry.context"].attach(api.set_span_in_context(span))
