"""One call of a handler: decoding, the call and the replies."""

from __future__ import annotations

import asyncio
import functools
import inspect
import logging
import types
from collections.abc import Awaitable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from .. import clock, replies, tracing, wire
from ..error_table import (
    Cancelled,
    DecodeFailed,
    Expired,
    HandlerFailed,
    NoSuchMethod,
    Rejected,
    Timeout,
)
from ..errors import Refusal, ShardbusError
from ..values.compare import ATOMS
from ..values.packing import unpack
from .binding import Binding
from .context import ReplyPort
from .executor import LOOP
from .reports import FAILED, INACTIVE, Failure

if TYPE_CHECKING:
    from .turn import Turn

LOG = logging.getLogger("shardbus")
_GENERATORS: dict[type, str] = {types.GeneratorType: "gi_code", types.AsyncGeneratorType: "ag_code"}


def too_late(calls: Iterable[wire.TurnCall], text: str) -> ShardbusError:
    """The node would replay a timeout to each retry of an operation, but not "not delivered"."""
    retried = any(call[wire.HEADERS] and call[wire.HEADERS].get("op") for call in calls)
    return Expired(text) if retried else Timeout(text)


def awaitable(value: object) -> bool:
    kind: Any = type(value)
    return _has_await(kind) or (kind is types.GeneratorType and inspect.isawaitable(value))


@functools.lru_cache(maxsize=1024)
def _has_await(kind: type) -> bool:
    return issubclass(kind, Awaitable)


async def invoke(turn: Turn) -> None:
    """Calls a handler once, activating its entity if needed, and then replies and saves."""
    if not turn.admit():
        return
    activation, calls = turn.subject, turn.taken
    _, name, _, headers, payload = calls[0]
    turn.context._sender = turn.sender
    ran, arguments, batch = False, None, None
    try:
        if activation.entity is None or turn.aborted:
            await _activate(turn, name)
        turn.slot.starting = None  # overtakers need the gate, so `waits` starts them
        # Only now: the entity keeps the context variables that its activation has left.
        if (headers and "traceparent" in headers) or len(calls) > 1:
            tracing.begin_handler(calls)
        if turn.checked:
            turn.begin()
        method: Any = getattr(activation.entity, name)
        binding = activation.kind.binding(name, method)
        if name in activation.kind.batch_limits:
            batch, ran = _decode_batch(turn, binding), True
            result: Any = method(list(batch.values())) if batch else None
        else:
            if binding.port is not None:
                turn.port = turn.open_ports()[0]
            try:
                arguments, ran = binding.arguments(unpack(payload), turn.port), True
            except DecodeFailed as error:
                raise Refusal(error) from None
            result = method(*arguments[0], **arguments[1])
        if type(result) is types.CoroutineType and turn.place is LOOP and turn.signal is None:
            result = await result
        elif type(result) not in ATOMS and awaitable(result):
            result = await turn.result_of(turn.signal.guard(result) if turn.signal else result)
        arguments = None
        if type(result) not in ATOMS:
            if type(result) in _GENERATORS and batch is None:
                _refuse_generator(name, binding, result)
            if isinstance(result, Rejected):
                raise result
        if batch is not None:
            _reply_to_batch(name, list(batch), result)
        elif turn.port is None:
            turn.answer(result)
        elif binding.port_is_optional and result is not None:
            turn.port.send(result)
        if turn.ports:
            _note_refused_tells(turn)
        method = result = batch = None  # they would pass for background work
        result = turn.save()
        if result is not None and not isinstance(result, Failure):
            result = await result
    except BaseException as error:
        mismatch = binding.mismatch(error, arguments) if arguments else None
        method = result = None
        turn.fail(error, _failed, mismatch, ran and (binding.decorated or not mismatch))
    else:
        turn.done(result)


def _refuse_generator(name: str, binding: Binding, result: object) -> None:
    code = getattr(result, _GENERATORS[type(result)])
    if code is binding.code or code.co_name == name:
        raise TypeError(f"{name} contains `yield`, so its body never runs; return a list instead")


async def refuse_method(turn: Turn) -> None:
    turn.open_ports()[0].fail(NoSuchMethod(turn.method))
    _note_refused_tells(turn)


async def _activate(turn: Turn, method: str) -> None:
    await turn.subject.start(turn)
    await turn.move_to(turn.subject.place(method))
    if clock.now() >= turn.deadline:
        raise Refusal(
            too_late(turn.taken, "the deadline passed while the entity was being activated"))
    if turn.aborted:
        raise Refusal(Expired("the ask was cancelled while the entity was being activated"))


def _failed(turn: Turn, error: BaseException, mismatch: str | None, ran: bool) -> Failure | None:
    """Answers the calls. `ran` is false if the handler cannot have changed anything."""
    context, name = turn.context, turn.method
    active = turn.subject.entity is not None
    refusal = DecodeFailed(f"{name}: {mismatch}") if mismatch else _refusal(turn, error)
    if isinstance(refusal, Rejected):
        try:
            replies.pack_rejection(refusal)
        except Exception as problem:
            error, refusal = problem, None
    if refusal is None:
        LOG.error("%s %r %s failed", context.type, context.id, name, exc_info=error)
        text = turn.subject.explain(error)
        if active or context._activation is None:  # otherwise the node answers
            for port in turn.open_ports():
                port.fail(HandlerFailed(text))
        return Failure(FAILED if active else INACTIVE, text)
    for port in turn.open_ports():
        port.fail(refusal)
    _note_refused_tells(turn)
    if not active:
        return Failure(INACTIVE, str(refusal))
    return turn.refused_by(error) if ran else None


def _refusal(turn: Turn, error: BaseException) -> ShardbusError | None:
    if isinstance(error, Refusal):
        return error.error
    signal = turn.signal
    if signal and signal.is_set and isinstance(error, (asyncio.CancelledError, Cancelled)):
        return Cancelled()
    return _rejection_in(error)


def _note_refused_tells(turn: Turn) -> None:
    for error in filter(None, (port._refusal for port in turn.ports)):
        if isinstance(error, (NoSuchMethod, DecodeFailed)):
            LOG.warning("%s: the tell %r cannot run: %r", turn.subject, turn.method, error)
        turn.refused_tells += (replies.encode_answer(None, replies.answer_of(error)),)


def _decode_batch(turn: Turn, binding: Binding) -> dict[ReplyPort, Any]:
    """A bad payload fails alone, and so does a bad reply."""
    payloads = {}
    for call, port in zip(turn.taken, turn.open_ports()):
        try:
            payloads[port] = binding.item(unpack(call[wire.PAYLOAD]))
        except DecodeFailed as error:
            port.fail(error)
    return payloads


def _reply_to_batch(name: str, ports: list[ReplyPort], result: Any) -> None:
    count = len(ports)
    if result is None:
        result = [None] * count
    if not isinstance(result, Iterable) or isinstance(result, (str, bytes, Mapping)):
        raise TypeError(f"batch handler {name} returned a {type(result).__name__}; "
                        "return a list with one reply for each message, or None")
    values = list(result)
    if len(values) != count:
        raise ValueError(f"batch handler {name} returned {len(values)} replies for "
                         f"{count} messages; return one for each, or None")
    for port, value in zip(ports, values):
        if isinstance(value, BaseException):
            port.fail(_error_for_caller(value))
            continue
        try:
            port.send(value)
        except Exception as error:
            port.fail(_error_for_caller(error))


def _rejection_in(error: Any) -> Rejected | None:
    """A TaskGroup wraps the rejections of its asks. Any other error among them is a failure."""
    if isinstance(error, BaseExceptionGroup):
        found = [_rejection_in(inner) for inner in error.exceptions]
        return found[0] if all(found) else None
    return error if isinstance(error, Rejected) else None


def _error_for_caller(error: BaseException) -> ShardbusError:
    if isinstance(error, Refusal):
        return error.error
    return error if isinstance(error, ShardbusError) else HandlerFailed(replies.describe(error))
