"""The objects that a worker passes to entities."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, TypeVar, overload

from .. import behaviour, checks, replies, tracing, wire
from ..client.entity import Entity, EntityId, Hosted, TypedEntity, make_call
from ..concurrency import blocking
from ..concurrency.scope import SCOPE, Scope
from ..error_table import ConfigMismatch, HandlerFailed, InvalidArgument, NoReply, Rejected
from ..errors import ShardbusError
from . import message_identity

if TYPE_CHECKING:
    from .worker import Worker

TIMER_NAME_BYTES = 128
_PASSIVATE, _SET_TIMER, _CANCEL_TIMER = range(3)

_Result = TypeVar("_Result")


class ReplyPort:
    """Answers one ask, now or later, from any thread. The first answer counts.

    A handler gets one through a parameter with this annotation; its return value is then ignored.
    """

    _refusal: ShardbusError | None = None  # of a tell

    def __init__(self, context: Context, address: Any) -> None:
        self._context = context
        self._address: list[int] | None = address
        self._answered = False
        self._open = address is not None

    def __del__(self) -> None:
        if self._open:
            with contextlib.suppress(ShardbusError):  # the worker has stopped
                self.fail(NoReply())

    @property
    def valid(self) -> bool:
        """True until the port is used; always false for a tell."""
        return self._open

    @property
    def address(self) -> list[int] | None:
        """The port as a plain value for `Context.port`. Whoever receives it must answer."""
        self._open = False
        return self._address

    def send(self, value: Any = None) -> None:
        """Replies. If the value cannot be encoded, this raises and the port stays valid."""
        if isinstance(value, Rejected):
            self.fail(value)
        elif self._open:
            self._send(self._context._worker._classes[self._context.type].pack(value))

    def _send(self, payload: bytes) -> None:
        limit = self._context._worker._session.payload_limit
        if len(payload) > limit:
            self.fail(HandlerFailed(
                f"the handler ran, but its reply of {len(payload)} bytes exceeds the limit of "
                f"{limit} bytes; return less data per ask"))
        else:
            self._context._answer(self._address, (0, payload))
            self._open, self._answered = False, True

    def fail(self, error: ShardbusError) -> None:
        if self._open:
            self._open, self._answered = False, True
            self._context._fail(self._address, error)
        elif self._address is None and self._refusal is None:
            self._refusal = error


class Context:
    """An entity's identity (`type`, `id`, `node`), and what it can ask of the runtime."""

    def __init__(self, worker: Worker, type_name: str, entity_id: bytes, epoch: int) -> None:
        self._worker = worker
        self.epoch = epoch
        self.type = type_name
        self.id_bytes = entity_id
        self._sender: int | None = None
        self._activation: int | None = None  # the node's number for it; None in protocol 1.0
        self._interrupted = self._discarded = self._ended = False  # see LIFECYCLE.md
        self._last_tells = 0  # that it sent to paused entities while interrupted

    @property
    def sender(self) -> int | None:
        """Key of the caller's node during a handler, None for a tell."""
        scope = SCOPE.get()
        return scope.sender if scope and scope.context is self else self._sender

    @property
    def id(self) -> str:
        """The id as text. Use `id_bytes` for ids that are not UTF-8."""
        return self.id_bytes.decode("utf-8", "backslashreplace")

    @property
    def node(self) -> str:
        """Name of the node that this worker serves."""
        welcome = self._worker._session.welcome
        return welcome.node.name if welcome else ""

    @property
    def now(self) -> datetime:
        """The time in UTC: the wall clock, or in a test the clock that `advance` moves."""
        time: datetime = vars(self).get(
            "now", self._worker._protocol.test_time or datetime.now(UTC))
        return time

    @now.setter
    def now(self, value: Any) -> None:
        vars(self)["now"] = value  # a program for 0.2.0 may keep its own attribute of this name

    @property
    def traceparent(self) -> str | None:
        """The W3C trace context of the message being handled, if it has one."""
        trace = tracing.handled()
        return trace and trace.traceparent

    @property
    def tracestate(self) -> str | None:
        trace = tracing.handled()
        return trace and trace.tracestate

    @property
    def caller(self) -> message_identity.CallingEntity | None:
        """The entity that sent the message being handled. None if a client sent it."""
        scope = self._handling()
        # An older node would pass on whatever a client claims.
        if scope is None or not self._worker._session.has_calls:
            return None
        return message_identity.caller_in(scope.headers or {})

    @property
    def message_id(self) -> str:
        """An id that retries and redeliveries keep, for use as an idempotency key."""
        self._need_lifecycle("read a message id")
        scope = self._handling()
        if scope is None:
            raise RuntimeError(f"{self.type} {self.id!r} is not handling a message here; read "
                               "message_id in the handler and pass it on")
        if scope.message_id is None:
            scope.message_id = message_identity.message_id(self.type, self.id_bytes,
                                                           scope.headers or {})
        return scope.message_id

    @property
    def cancelled(self) -> bool:
        """True in a `@cancellable` handler once nobody waits for its reply."""
        return self.wait_cancelled(0)

    def wait_cancelled(self, timeout: float | None = None) -> bool:
        """Blocks until `cancelled` is true, or for `timeout` seconds, and returns its value."""
        scope, event = self._handling(), blocking.Event()
        checks.seconds(timeout)
        if scope is not None and scope.signal is not None:
            with scope.signal.calling(event.set) as was_set:
                return was_set or event.wait(timeout)
        if timeout is None:
            raise RuntimeError(f"{self.type} {self.id!r} would wait for ever; mark the handler "
                               "with @shardbus.cancellable, or pass a timeout")
        return event.wait(timeout)

    @overload
    def entity(self, type_name: str, entity_id: EntityId) -> Entity: ...

    @overload
    def entity(self, type_name: type[Hosted], entity_id: EntityId) -> TypedEntity[Hosted]: ...

    def entity(self, type_name: str | type, entity_id: EntityId) -> Entity:
        return self._worker.entity(type_name, entity_id)

    def port(self, address: Sequence[int]) -> ReplyPort:
        """Makes a reply port from the address that another entity passed on."""
        return ReplyPort(self, wire.as_correlation(list(address)))

    async def sleep(self, seconds: float | timedelta) -> None:
        """Waits without occupying a thread."""
        await asyncio.sleep(seconds.total_seconds() if isinstance(seconds, timedelta) else seconds)

    async def blocking(self, function: Callable[..., _Result], /, *arguments: Any,
                       **named: Any) -> _Result:
        """Calls `function` on a thread of the event loop's default executor."""
        return await asyncio.to_thread(function, *arguments, **named)

    def passivate(self) -> None:
        """Deactivates the entity after this handler. The next message starts a new one."""
        self._request_passivation()
        self._interrupted = True  # only now, so that no skipped turn is reported before the effect

    def set_timer(self, name: str, seconds: float | timedelta | datetime, method: str,
                  payload: Any = None) -> None:
        """Tells this entity `method` after a delay or at a time, replacing its timer of that name.

        Timers move with the shard, and end with passivation or a restart.
        """
        self._timer(name, self._delay("timer", seconds), 0, method, payload)

    def set_periodic_timer(self, name: str, seconds: float | timedelta, method: str,
                           payload: Any = None) -> None:
        """The same every `seconds`. Ticks that a busy entity misses are not made up."""
        period = self._period("timer", name, seconds)
        self._timer(name, period, period, method, payload)

    def cancel_timer(self, name: str) -> None:
        """Does nothing if there is no such timer."""
        self._effect("cancel a timer", _CANCEL_TIMER, name)

    # --- for durable entities; committed when the handler ends, discarded if it fails ---

    def emit(self, event: Any) -> None:
        """Passes `event` to the entity's `apply`, and stores it under persistence="events"."""
        raise self._not_durable("emit")

    @property
    def revision(self) -> int:
        """How many events or changes of state the entity has had. An erase counts as one."""
        raise self._not_durable("read a revision")

    def erase(self) -> None:
        """Deletes the state, events and reminders after this handler, and passivates the entity."""
        raise self._not_durable("erase")

    def set_reminder(self, name: str, seconds: float | timedelta | datetime, method: str,
                     payload: Any = None) -> None:
        """Like `set_timer`, but it activates a passivated entity and survives any restart."""
        self._reminder(_SET_TIMER, name, self._delay("reminder", seconds), 0, method,
                       self._own_message("reminder", name, method, payload))

    def set_periodic_reminder(self, name: str, seconds: float | timedelta, method: str,
                              payload: Any = None) -> None:
        """The same every `seconds`."""
        period = self._period("reminder", name, seconds)
        self._reminder(_SET_TIMER, name, period, period, method,
                       self._own_message("reminder", name, method, payload))

    def cancel_reminder(self, name: str) -> None:
        """Does nothing if there is no such reminder."""
        self._reminder(_CANCEL_TIMER, name)

    # --- internals ---

    def _fail_late_asks(self) -> None:
        """Only a durable entity has any."""

    def _handling(self) -> Scope | None:
        scope = SCOPE.get()
        return scope if scope and scope.context is self and scope.is_invoke else None

    def _need_lifecycle(self, action: str) -> None:
        if self._activation is None:
            raise ConfigMismatch(f"{self.type} {self.id!r} cannot {action}: node {self.node} lacks "
                                 "the lifecycle feature; upgrade the node")

    def _delay(self, what: str, seconds: float | timedelta | datetime) -> int:
        """A time in the past is due now."""
        if isinstance(seconds, datetime):
            if seconds.utcoffset() is None:
                raise InvalidArgument(f"the {what}'s time {seconds} has no time zone; give it one, "
                                      "or compute it from ctx.now")
            seconds = seconds - self.now
        if isinstance(seconds, timedelta):
            seconds = max(seconds, timedelta(0))
        past = isinstance(seconds, (int, float)) and seconds < 0
        far = what == "reminder" and self._worker._session.has_calls
        days = behaviour.REMINDER_DAYS if far else checks.YEAR_DAYS
        return checks.milliseconds("seconds", 0 if past else seconds, days)

    def _period(self, what: str, name: str, seconds: float | timedelta) -> int:
        period = 0 if isinstance(seconds, datetime) else self._delay(what, seconds)
        if not period:
            raise InvalidArgument(f"{what} {name!r} has period {seconds}; use at least 0.001 s")
        return period

    def _reminder(self, what: int, name: str, delay_ms: int = 0, period_ms: int = 0,
                  method: str = "", payload: bytes = b"") -> None:
        raise self._not_durable("change a reminder")

    def _not_durable(self, action: str) -> RuntimeError:
        return RuntimeError(f"{self.type} {self.id!r} cannot {action}: its type is not durable; "
                            "pass persistence='state' or 'events' to @shardbus.host")

    def _request_passivation(self) -> None:
        self._effect("passivate", _PASSIVATE)

    def _own_message(self, what: str, name: str, method: str, value: Any) -> bytes:
        payload = make_call(self.type, self.id_bytes, method, value, None).payload
        if method != "$passivate" and not self._worker._classes[self.type].has_handler(method):
            raise InvalidArgument(f"{what} {name!r} calls {method!r}, which is not a handler of "
                                  f"{self.type}; name a public method")
        return payload

    def _timer(self, name: str, delay_ms: int, period_ms: int, method: str, value: Any) -> None:
        payload = self._own_message("timer", name, method, value)
        self._effect("set a timer", _SET_TIMER, name, delay_ms, period_ms, method, payload)

    def _effect(self, action: str, what: int, name: str = "", delay_ms: int = 0,
                period_ms: int = 0, method: str = "", payload: bytes = b"") -> None:
        checks.text("timer name", name, 0, TIMER_NAME_BYTES)
        self._need_lifecycle(action)
        if not self._ended:
            self._send_effect(wire.envelope(wire.Kind.EFFECT, self._activation, what, name.encode(),
                                            delay_ms, period_ms, method, payload))

    def _end_without_turn(self) -> None:
        self._ended = True

    def _send_effect(self, envelope: bytes) -> None:
        self._worker._protocol.post_effect(envelope, self.epoch)

    def _fail(self, address: wire.Correlation, error: ShardbusError) -> None:
        if address is not None:
            self._answer(address, replies.answer_of(error))

    def _answer(self, address: Any, answer: replies.Answer) -> None:
        self._worker._protocol.post_answer(replies.encode_answer(address, answer),
                                           None if self._discarded else self.epoch)
