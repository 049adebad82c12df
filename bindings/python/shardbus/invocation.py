"""The steps of one call of a handler: decoding, the call and the replies."""

from __future__ import annotations

import asyncio
import builtins
import inspect
import logging
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from . import clock, replies, tracing, wire
from .binding import Arguments, Binding
from .context import ReplyPort
from .error_table import (
    Cancelled,
    DecodeFailed,
    Expired,
    HandlerFailed,
    NoSuchMethod,
    Rejected,
    Timeout,
)
from .errors import Refusal, ShardbusError
from .job import Job, Step
from .reports import FAILED, INACTIVE, Failure
from .scope import Scope
from .values.packing import unpack

if TYPE_CHECKING:
    from .activation import Activation

LOG = logging.getLogger("shardbus")
_GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())  # since Python 3.11


def too_late(calls: Iterable[wire.TurnCall], text: str) -> ShardbusError:
    """The node would replay a timeout to each retry of an operation, but not "not delivered"."""
    retried = any(call.headers and call.headers.get("op") for call in calls)
    return Expired(text) if retried else Timeout(text)


class Invocation(Job):
    """Handles one message."""

    __slots__ = ("_calls", "_name", "_deadline", "_ports", "_binding", "_arguments")

    subject: Activation

    def __init__(self, activation: Activation, steps: list[Step], urgent: bool,
                 calls: Sequence[wire.TurnCall], deadline: float, scope: Scope | None) -> None:
        Job.__init__(self, activation, steps, Invocation.failed, urgent, scope)
        self._calls = calls
        self._name = calls[0].method
        self._deadline = deadline
        # Created on demand: a discarded port answers `no_reply`, but a withdrawn job must not.
        self._ports: list[ReplyPort] | None = None
        self._arguments: Arguments | None = None  # while the handler runs

    def refuse_method(self) -> None:
        self._fail_all(NoSuchMethod(self._name))
        self._report_refused_tells()

    def run(self) -> Any:
        method, binding = self._begin()
        call = self._calls[0]
        port = None if binding.port is None else self._open()[0]
        if port is not None and self.scope is not None:
            self.scope.port = port
        try:
            arguments = binding.arguments(unpack(call.payload), port)
        except DecodeFailed as error:
            raise Refusal(error) from None
        self._binding, self._arguments = binding, arguments
        return self._guarded(method(*arguments[0], **arguments[1]))

    def reply(self) -> None:
        binding, result, self._arguments = self._binding, self.value, None
        if isinstance(result, Rejected):
            raise result
        if binding.port is None:
            self.subject.context._reply(self._calls[0].correlation, result)
        elif binding.port_is_optional and result is not None:
            self._open()[0].send(result)
        if self._ports:
            self._report_refused_tells()
        self._ports = None

    def failed(self, error: BaseException) -> Failure | None:
        activation, refusal = self.subject, self._refusal(error)
        active = activation.entity is not None
        if isinstance(refusal, Rejected):
            try:
                replies.pack_rejection(refusal)
            except Exception as problem:
                error, refusal = problem, None
        if refusal is not None:
            self._fail_all(refusal)
            self._report_refused_tells()
            return None if active else Failure(INACTIVE, str(refusal))
        context = activation.context
        LOG.error("%s %r %s failed", context.type, context.id_bytes, self._name, exc_info=error)
        text = activation.explain(error)
        if active or self.scope is None:  # otherwise the node answers
            self._fail_all(HandlerFailed(text))
        return Failure(FAILED if active else INACTIVE, text)

    def handler_ran(self, error: BaseException) -> bool:
        """False if the job was refused before its handler could change anything."""
        if not hasattr(self, "_binding"):
            return False
        mismatch = self._arguments and self._binding.mismatch(error, self._arguments)
        return self._binding.decorated or not mismatch

    def _begin(self) -> tuple[Any, Binding]:
        activation, scope = self.subject, self.scope
        if clock.now() >= self._deadline:
            raise Refusal(
                too_late(self._calls, "the deadline passed while the entity was being activated"))
        if scope is not None and scope.aborted:
            raise Refusal(Expired("the ask was cancelled while the entity was being activated"))
        if scope is not None and scope.gate is not None:
            scope.handler_starts()
        # Only now: the entity keeps the context variables that its activation has left.
        if self._calls[0].headers or len(self._calls) > 1:
            tracing.begin_handler(self._calls)
        method = getattr(activation.entity, self._name)
        return method, activation.kind.binding(self._name, method)

    def _guarded(self, result: Any) -> Any:
        signal = self.scope.signal if self.scope else None
        return signal.guard(result) if signal and inspect.isawaitable(result) else result

    def _report_refused_tells(self) -> None:
        for error in filter(None, (port._refusal for port in self._open())):
            if isinstance(error, (NoSuchMethod, DecodeFailed)):
                LOG.warning("%s: the tell %r cannot run: %r", self.subject, self._name, error)
            if self.scope is not None:
                self.scope.refused_tells += (replies.encode_error(None, error),)

    def _open(self) -> list[ReplyPort]:
        if self._ports is None:
            context = self.subject.context
            self._ports = [ReplyPort(context, call.correlation) for call in self._calls]
        return self._ports

    def _fail_all(self, error: ShardbusError) -> None:
        for port in self._open():
            port.fail(error)

    def _refusal(self, error: BaseException) -> ShardbusError | None:
        if isinstance(error, Refusal):
            return error.error
        if rejection := _rejection_in(error):
            return rejection
        signal = self.scope.signal if self.scope else None
        if signal and signal.is_set and isinstance(error, (asyncio.CancelledError, Cancelled)):
            return Cancelled()
        mismatch = self._arguments and self._binding.mismatch(error, self._arguments)
        return DecodeFailed(f"{self._name}: {mismatch}") if mismatch else None


class BatchInvocation(Invocation):
    """Handles several messages with one call. A bad payload or reply fails alone."""

    def run(self) -> Any:
        method, binding = self._begin()
        payloads = []
        self._decoded: list[ReplyPort] = []
        for call, port in zip(self._calls, self._open()):
            try:
                payloads.append(binding.item(unpack(call.payload)))
                self._decoded.append(port)
            except DecodeFailed as error:
                port.fail(error)
        self._binding = binding
        return self._guarded(method(payloads)) if payloads else None

    def reply(self) -> None:
        result, count = self.value, len(self._decoded)
        if isinstance(result, Rejected):
            raise result
        if result is None:
            result = [None] * count
        if not isinstance(result, Iterable) or isinstance(result, (str, bytes, Mapping)):
            raise TypeError(f"batch handler {self._name} returned a {type(result).__name__}; "
                            "return a list with one reply for each message, or None")
        values = list(result)
        if len(values) != count:
            raise ValueError(f"batch handler {self._name} returned {len(values)} replies for "
                             f"{count} messages; return one for each, or None")
        for port, value in zip(self._decoded, values):
            if isinstance(value, BaseException):
                port.fail(_error_for_caller(value))
                continue
            try:
                port.send(value)
            except Exception as error:
                port.fail(_error_for_caller(error))
        self._report_refused_tells()


def _rejection_in(error: Any) -> Rejected | None:
    """A TaskGroup wraps the rejections of its asks. Any other error among them is a failure."""
    if isinstance(error, _GROUP):
        found = [_rejection_in(inner) for inner in error.exceptions]
        return found[0] if all(found) else None
    return error if isinstance(error, Rejected) else None


def _error_for_caller(error: BaseException) -> ShardbusError:
    if isinstance(error, Refusal):
        return error.error
    return error if isinstance(error, ShardbusError) else HandlerFailed(replies.describe(error))
