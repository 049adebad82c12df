"""References to entities, and the calls that can be made through them."""

from __future__ import annotations

import asyncio
import copy
import functools
import sys
from collections.abc import Callable
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, TypeVar, cast

from .. import checks, clock, wire
from ..call import AskHandle, Call, Done
from ..committed_event import CommittedEvent
from ..concurrency.inbox import Inbox
from ..concurrency.scope import SCOPE
from ..error_table import TooLarge, WouldDeadlock
from ..errors import ShardbusError, outcome_of_call
from ..event_reader import EventReader, reader_of_class
from ..session.link import Link
from ..session.send_queue import WaitingTell
from ..tracing import OPENTELEMETRY, current_traces, outgoing_headers
from ..values import convert, packing
from ..values.events import event_reader
from .defined_types import CLASSES, Wrapped, pack_message
from .follower import AsyncFollower, Follower, HistoryRead, decode_page, position
from .id_slots import discard_slots, is_slot_id
from .retry import RetryPolicy
from .typed_calls import Calls, reply_reader, type_name_of
from .watch import AsyncWatch, Watch

if TYPE_CHECKING:
    from .client import Caller

EntityId = str | bytes
DEFAULT_TIMEOUT = 5.0
HANDLER_TELL_PATIENCE = 30.0
_KEEP: Any = ...  # an option that stays as it was
Hosted = TypeVar("Hosted")
_Typed = TypeVar("_Typed", bound="_HasClass[Any]")


def _decode_reply(payload: bytes, reply_type: Any, type_name: str) -> Any:
    value = packing.unpack(payload)
    if reply_type is None:
        return value
    return convert.reply_converter(reply_type, type_name in CLASSES)(value, "reply")


class _AwaitedAsk(AskHandle):
    """Passes the reply or error to a task, in the order in which they arrive."""

    __slots__ = ("outcome", "release", "_inbox", "_link")

    def __init__(self, inbox: Inbox, link: Link) -> None:
        self.cancelled, self.outbox = False, None
        self.outcome: asyncio.Future[Any] = asyncio.Future(loop=inbox.loop)
        self.release: Callable[[], None] | None = None  # frees its slot of a worker's limit
        self._inbox, self._link = inbox, link

    def done(self, payload: bytes | None, error: ShardbusError | None,
             on_loop: bool = False) -> None:
        if not on_loop and (self._link.on_loop is not self._inbox.loop or self._inbox.calls):
            self._inbox.post(self.done, payload, error, True)
            return
        if self.release is not None:
            self.release()
        if not self.outcome.done():
            self.outcome.set_result(payload if error is None else error)


def make_call(type_name: str, entity_id: bytes, method: str, value: Any,
              operation: EntityId | None, pack: Callable[[Any], bytes] | None = None,
              deadline: float | None = None, done: Done | None = None,
              handle: AskHandle | None = None) -> Call:
    headers = None
    if OPENTELEMETRY in sys.modules or current_traces() is not None:  # saves a call
        headers = outgoing_headers(type_name)
    if operation is not None:
        checks.operation(operation)
        headers = {"op": operation} if headers is None else {"op": operation, **headers}
        if is_slot_id(operation):
            # It comes from an earlier call, which the slot's next use would let the store forget.
            discard_slots()
            headers["$repeat"] = True
    payload, unset = (pack(value), None) if pack else pack_message(type_name, method, value)
    if unset is not None:
        headers = {**(headers or {}), "$unset": unset}
    if len(payload) > wire.PAYLOAD_BYTES:
        raise TooLarge(f"payload of {len(payload)} bytes, limit {wire.PAYLOAD_BYTES}")
    if not (type(method) is str and method.isascii() and len(method) <= wire.METHOD_BYTES):
        checks.text("method", method, 0, wire.METHOD_BYTES)
    # Half the cost of the constructor.
    return tuple.__new__(Call, (type_name, entity_id, method, payload, deadline, done, headers,
                                None, False, None, handle, None))


def _limit_group(call: Call) -> tuple[object, ...]:
    if call.type == wire.ENQUEUE_TYPE:  # only asks of one group keep their order
        return (call.type,)
    return call.type, call.method, len((call.headers or {}).get("$chain", ()))


def _tell_patience(timeout: float | None) -> float | None:
    return HANDLER_TELL_PATIENCE if timeout is None and SCOPE.get() is not None else timeout


class Entity:
    """The address of one entity. Threads: safe from any."""

    def __init__(self, caller: Caller, type_name: str, entity_id: bytes):
        self._caller = caller
        self.type = type_name
        self.id = entity_id

    def __repr__(self) -> str:
        return f"Entity({self.type!r}, {self.id!r})"

    @outcome_of_call
    def ask(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
            operation: EntityId | None = None, *, reply_type: Any = None,
            retry: RetryPolicy | None = None) -> Any:
        """Calls `method` and waits for its reply. Raises a ShardbusError.

        `operation` is an id for the call: a repeat with the same id gets the first reply.
        `retry` replaces the client's retry policy.
        `reply_type` converts the reply, for example to a dataclass or a list of them.
        """
        if self._caller.link.in_callback():
            raise WouldDeadlock("use ask_future in callbacks")
        future = self._caller.ask_future((self.type, self.id), method, payload, timeout, operation,
                                         reply_type, retry, waits=True)
        scope = SCOPE.get()
        try:
            if scope is None or scope.signal is None:
                return future.result()
            with scope.signal.calling(future.withdraw):
                return future.result()
        except BaseException:
            future.cancel()  # if the wait was interrupted, as by Ctrl-C
            raise

    async def ask_async(self, method: str, payload: Any = None,
                        timeout: float | None = DEFAULT_TIMEOUT,
                        operation: EntityId | None = None, *, reply_type: Any = None,
                        retry: RetryPolicy | None = None) -> Any:
        """The awaitable form of `ask`. Cancelling it removes the call if that has not started."""
        caller, loop = self._caller, asyncio.get_running_loop()
        try:
            link = caller.link
            inbox = link.inbox
            if inbox is None or inbox.loop is not loop:  # as after a fork
                link = caller._own_link()
                inbox = link.inbox = Inbox(loop)
            link.invited, ask = inbox, _AwaitedAsk(inbox, link)
            timeout = checks.seconds(timeout)
            deadline = None if timeout is None else clock.now() + timeout
            call = make_call(self.type, self.id, method, payload, operation, None, deadline,
                             ask.done, ask)
            plain = (retry is None and operation is None and caller._retry is None
                     and SCOPE.get() is None and not caller._ask_limits)
            if not plain:
                call = caller._stamped(call, True)
                older = None if operation is None else packing.pack_as_0_2(payload)
                if limit := caller._ask_limits.get(loop):
                    group = _limit_group(call)
                    await limit.acquire(group, call.deadline and call.deadline - clock.now())
                    ask.release = functools.partial(limit.release, group)
            try:
                if plain:
                    link.queue.put_ask(call)
                else:
                    caller._submit_ask(link, call, retry, older)
            except ShardbusError as refusal:
                ask.done(None, refusal, True)
            reply = await ask.outcome
            if type(reply) is not bytes:
                raise reply
            if reply_type is None:
                return packing.unpack(reply)
            return _decode_reply(reply, reply_type, self.type)
        except asyncio.CancelledError:
            link.queue.cancel(ask)
            raise
        except ShardbusError as failure:
            failure._from_call = True
            # A cycle through this frame would keep the caller's too.
            reply = ask = call = None  # type: ignore[assignment]
            raise

    def ask_future(self, method: str, payload: Any = None,
                   timeout: float | None = DEFAULT_TIMEOUT,
                   operation: EntityId | None = None, *, reply_type: Any = None,
                   retry: RetryPolicy | None = None) -> Future[Any]:
        """Like `ask`, but gives a concurrent.futures.Future at once."""
        return self._caller.ask_future((self.type, self.id), method, payload, timeout, operation,
                                       reply_type, retry)

    def enqueue(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
                operation: EntityId | None = None, *, retry: RetryPolicy | None = None) -> None:
        """Stores a tell, and returns once it is committed. The options are those of `ask`.

        The message is then handled once, in its sender's order, or becomes a dead letter.
        Raises MailboxFull if the entity's stored queue is full.
        """
        queue, message = self._as_stored(method, payload)
        queue.ask(method, message, timeout, operation, retry=retry)

    async def enqueue_async(self, method: str, payload: Any = None,
                            timeout: float | None = DEFAULT_TIMEOUT,
                            operation: EntityId | None = None, *,
                            retry: RetryPolicy | None = None) -> None:
        """The awaitable form of `enqueue`. Messages leave in the order in which tasks start."""
        queue, message = self._as_stored(method, payload)
        await queue.ask_async(method, message, timeout, operation, retry=retry)

    def enqueue_future(self, method: str, payload: Any = None,
                       timeout: float | None = DEFAULT_TIMEOUT, operation: EntityId | None = None,
                       *, retry: RetryPolicy | None = None) -> Future[None]:
        """Like `enqueue`, but returns a Future at once. Messages leave in the order of calls."""
        queue, message = self._as_stored(method, payload)
        return queue.ask_future(method, message, timeout, operation, retry=retry)

    @outcome_of_call
    def _as_stored(self, method: str, payload: Any) -> tuple[Entity, object]:
        packed, unset = pack_message(self.type, method, payload)
        message = [self.type, packed]
        return (Entity(self._caller, wire.ENQUEUE_TYPE, self.id),
                message if unset is None else Wrapped(message, unset))

    def watch(self, method: str, payload: Any = None, *, reply_type: Any = None) -> Watch:
        """Yields the result of a read-only method, now and whenever it changes.

        It shows only committed state, may skip values, and never goes backwards. It continues
        through moves and lost connections. Nothing is sent until a value is wanted.
        """
        return Watch(*self._watched(method, payload, reply_type))

    @outcome_of_call
    def _watched(self, method: str, payload: Any, reply_type: Any) -> tuple[Any, ...]:
        if reply_type is not None:
            convert.reply_converter(reply_type)  # an unusable type fails here
        return (self._caller, make_call(self.type, self.id, method, payload, None),
                functools.partial(_decode_reply, reply_type=reply_type, type_name=self.type))

    def follow(self, after: int | str = 0, *, event_type: Any = None) -> Follower:
        """Yields the committed events, once and in order, through moves and lost connections.

        `after` is a revision, an event's cursor, "oldest" or "now". Nothing is sent until an event
        is wanted, so "now" is the time of that. `event_type` may be a union; it defaults to what
        `apply` takes if the address was made from a class, and otherwise events are plain values.
        """
        return Follower(*self._followed(after, event_type))

    def history(self, after: int | str | None = None, *, before: int | str | None = None,
                limit: int = 100, event_type: Any = None,
                timeout: float | None = DEFAULT_TIMEOUT) -> list[CommittedEvent]:
        """Returns one page of events: those `after` a position, or backwards from `before`.

        `limit` is at most 1,000. Large events make a page shorter, so only an empty one is the end.
        """
        with self._history(after, before, limit, event_type) as read:
            return cast("list[CommittedEvent]", read.next(timeout))

    async def history_async(self, after: int | str | None = None, *,
                            before: int | str | None = None, limit: int = 100,
                            event_type: Any = None,
                            timeout: float | None = DEFAULT_TIMEOUT) -> list[CommittedEvent]:
        """The awaitable form of `history`."""
        with self._history(after, before, limit, event_type) as read:
            return cast("list[CommittedEvent]", await read.next_async(timeout))

    @outcome_of_call
    def _followed(self, after: object, event_type: Any) -> tuple[Any, ...]:
        query = {"after": position("after", after)}
        return (self._caller, make_call(self.type, self.id, wire.FOLLOW, query, None, packing.pack),
                self._event_reader(event_type).item)

    @outcome_of_call
    def _history(self, after: object, before: object, limit: int, event_type: Any) -> HistoryRead:
        query = {"after": position("after", after), "before": position("before", before),
                 "limit": limit}
        return HistoryRead(self._caller,
                           make_call(self.type, self.id, wire.HISTORY, query, None, packing.pack),
                           functools.partial(decode_page, self._event_reader(event_type)))

    def _event_reader(self, event_type: Any) -> EventReader:
        return EventReader(event_reader(event_type))

    def tell(self, method: str, payload: Any = None,
             operation: EntityId | None = None) -> None:
        """Sends a message without an answer. Raises Overloaded when too many wait to be sent."""
        self._caller.tell((self.type, self.id), method, payload, operation)

    @outcome_of_call
    def tell_wait(self, method: str, payload: Any = None, timeout: float | None = None,
                  operation: EntityId | None = None) -> None:
        """Like `tell`, but waits for capacity, first come first served.

        Raises Overloaded after `timeout` seconds, or Stopped; the tell was then not accepted.
        In a handler the default is 30 seconds, because entities may be waiting for each other.
        """
        checks.seconds(timeout)
        if self._caller.link.in_callback():
            raise WouldDeadlock("use tell in callbacks")
        waiting = WaitingTell()
        self._caller.tell((self.type, self.id), method, payload, operation, waiting)
        waiting.wait(_tell_patience(timeout), (self.type, self.id))

    async def tell_wait_async(self, method: str, payload: Any = None,
                              timeout: float | None = None,
                              operation: EntityId | None = None) -> None:
        """The awaitable form. Cancelling it withdraws the tell unless it was just accepted."""
        checks.seconds(timeout)
        waiting = WaitingTell()
        self._caller.tell((self.type, self.id), method, payload, operation, waiting)
        await waiting.wait_async(_tell_patience(timeout))

    def activate(self, timeout: float | None = DEFAULT_TIMEOUT) -> bool:
        """Starts the entity, in order with earlier messages. True if it was not active."""
        return cast(bool, self.ask("$activate", timeout=timeout))

    def passivate(self, timeout: float | None = DEFAULT_TIMEOUT) -> bool:
        """Stops the entity in the same way and keeps only durable state. True if it was active."""
        return cast(bool, self.ask("$passivate", timeout=timeout))

    def shard_id(self, timeout: float | None = DEFAULT_TIMEOUT) -> int:
        """Asks a node for the entity's shard."""
        return self._caller.control(timeout).owner_for(self.type, self.id).shard

    async def shard_id_async(self, timeout: float | None = DEFAULT_TIMEOUT) -> int:
        return (await self._caller.control_async(timeout).owner_for(self.type, self.id)).shard

    async def activate_async(self, timeout: float | None = DEFAULT_TIMEOUT) -> bool:
        return cast(bool, await self.ask_async("$activate", timeout=timeout))

    async def passivate_async(self, timeout: float | None = DEFAULT_TIMEOUT) -> bool:
        return cast(bool, await self.ask_async("$passivate", timeout=timeout))


class AsyncEntity(Entity):
    """The same for asyncio: `await entity.ask(...)`."""

    ask = Entity.ask_async
    enqueue = Entity.enqueue_async  # type: ignore[assignment]
    tell_wait = Entity.tell_wait_async  # type: ignore[assignment]
    activate = Entity.activate_async  # type: ignore[assignment]
    passivate = Entity.passivate_async  # type: ignore[assignment]
    history = Entity.history_async  # type: ignore[assignment]
    shard_id = Entity.shard_id_async  # type: ignore[assignment]

    def watch(self, method: str, payload: Any = None, *,  # type: ignore[override]
              reply_type: Any = None) -> AsyncWatch:
        return AsyncWatch(*self._watched(method, payload, reply_type))

    def follow(self, after: int | str = 0, *,  # type: ignore[override]
               event_type: Any = None) -> AsyncFollower:
        return AsyncFollower(*self._followed(after, event_type))


class _HasClass[Hosted](Entity):
    def __init__(self, caller: Caller, cls: type[Hosted], entity_id: EntityId):
        super().__init__(caller, *caller._address(type_name_of(cls), entity_id))
        self._cls = cls
        self._options: dict[str, Any] = {}

    def with_options(self: _Typed, *, timeout: float | None = _KEEP,
                     operation: EntityId | None = _KEEP,
                     retry: RetryPolicy | None = _KEEP) -> _Typed:
        """Returns the same address, whose `call` and `call_async` pass these to `ask`."""
        other = copy.copy(self)
        given = {"timeout": timeout, "operation": operation, "retry": retry}
        other._options = self._options | {key: one for key, one in given.items()
                                          if one is not _KEEP}
        return other

    def _watched(self, method: str, payload: Any, reply_type: Any) -> tuple[Any, ...]:
        caller, call, decode = super()._watched(method, payload, reply_type)
        if reply_type is not None or not hasattr(self._cls, method):
            return caller, call, decode
        read = reply_reader(self._cls, method)
        return caller, call, lambda data: read(decode(data))

    def _event_reader(self, event_type: Any) -> EventReader:
        cls: type = self._cls
        return reader_of_class(cls) if event_type is None else super()._event_reader(event_type)

    @property
    def call_async(self) -> Hosted:
        """The awaitable form of `call`."""
        ask = functools.partial(self.ask_async, **self._options)
        return cast(Hosted, Calls(self._cls, ask, True))


class TypedEntity[Hosted](_HasClass[Hosted]):
    """An address that knows its class: `bus.entity(Wallet, "ann").call.add(5)`."""

    @property
    def call(self) -> Hosted:
        """The handlers as functions that ask, and convert the reply to the annotated type."""
        return cast(Hosted, Calls(self._cls, functools.partial(self.ask, **self._options), False))


class AsyncTypedEntity[Hosted](_HasClass[Hosted], AsyncEntity):
    """The same for asyncio: `await entity.call.add(5)`."""

    @property
    def call(self) -> Hosted:
        return self.call_async
