"""Calling entities: `connect` for threads, `connect_async` for asyncio."""

from __future__ import annotations

import asyncio
import copy
import functools
import os
import random
import sys
import threading
import weakref
from concurrent.futures import Future
from typing import Any, Callable, Generic, Optional, Sequence, TypeVar, Union, cast, overload

from ..concurrency import blocking
from .. import checks, clock, wire
from ..session import final_flush
from ..session.addresses import listed
from .admin import Admin, BlockingAdmin
from ..concurrency.ask_limit import AskLimit
from ..concurrency.blocking import OPEN_ASKS, AskFuture
from ..call import AskHandle, Call, Done
from .control import AsyncControl, Control
from ..session.credentials import KeyPath, credentials
from ..error_table import InvalidArgument, Stopped, TooLarge, WouldDeadlock
from ..errors import ShardbusError, outcome_of_call
from ..concurrency.inbox import Inbox, LoopEvent
from ..session.link import Link
from ..session.owners import Owners
from . import queries
from .retry import RetryPolicy, checked_policy, first_attempt, with_older_form
from ..concurrency.scope import SCOPE
from ..session.send_queue import WaitingTell
from ..session.session import MAX_WAITING_BYTES, Session, Settings
from ..tracing import OPENTELEMETRY, current_traces, outgoing_headers
from .typed_calls import Calls, reply_reader, type_name_of
from ..values import convert, packing
from .watch import AsyncWatch, Watch

EntityId = Union[str, bytes]
DEFAULT_TIMEOUT = 5.0
HANDLER_TELL_PATIENCE = 30.0
_KEEP: Any = ...  # an option that stays as it was
Hosted = TypeVar("Hosted")
_Typed = TypeVar("_Typed", bound="_HasClass")


def _decode_reply(payload: bytes, reply_type: Any) -> Any:
    value = packing.unpack(payload)
    return value if reply_type is None else convert.reply_converter(reply_type)(value, "reply")


class _AwaitedAsk(AskHandle):
    """Passes the reply or error to a task, in the order in which they arrive."""

    __slots__ = ("outcome", "release", "_inbox", "_link")

    def __init__(self, inbox: Inbox, link: Link) -> None:
        self.cancelled, self.outbox = False, None
        self.outcome: asyncio.Future = asyncio.Future(loop=inbox.loop)
        self.release: Optional[Callable[[], None]] = None  # frees its slot of a worker's limit
        self._inbox, self._link = inbox, link

    def done(self, payload: Optional[bytes], error: Optional[ShardbusError],
             on_loop: bool = False) -> None:
        if not on_loop and (self._link.on_loop is not self._inbox.loop or self._inbox.calls):
            self._inbox.post(self.done, payload, error, True)
            return
        if self.release is not None:
            self.release()
        if not self.outcome.done():
            self.outcome.set_result(payload if error is None else error)


def new_sender() -> int:
    return random.SystemRandom().randint(1, wire.MAX_INTEGER)


def make_call(type_name: str, entity_id: bytes, method: str, value: Any,
              operation: Optional[EntityId], pack: Callable[[Any], bytes] = packing.pack,
              deadline: Optional[float] = None, done: Optional[Done] = None,
              handle: Optional[AskHandle] = None) -> Call:
    headers = None
    if OPENTELEMETRY in sys.modules or current_traces() is not None:  # saves a call
        headers = outgoing_headers(type_name)
    if operation is not None:
        checks.operation(operation)
        headers = {"op": operation} if headers is None else {"op": operation, **headers}
    payload = pack(value)
    if len(payload) > wire.PAYLOAD_BYTES:
        raise TooLarge(f"payload of {len(payload)} bytes, limit {wire.PAYLOAD_BYTES}")
    if not (type(method) is str and method.isascii() and len(method) <= wire.METHOD_BYTES):
        checks.text("method", method, 0, wire.METHOD_BYTES)
    # Half the cost of the constructor.
    return tuple.__new__(Call, (type_name, entity_id, method, payload, deadline, done, headers,
                                None, False, None, handle, None))


class Caller:
    """Sends calls over a link; shared by clients and by the entities of a worker."""

    def __init__(self, link: Link, retry: Optional[RetryPolicy] = None):
        self._retry = retry
        self.link = link
        self._ask_limits: dict[asyncio.AbstractEventLoop, AskLimit] = {}

    @overload
    def entity(self, type_name: str, entity_id: EntityId) -> Entity: ...

    @overload
    def entity(self, type_name: type[Hosted], entity_id: EntityId) -> TypedEntity[Hosted]: ...

    def entity(self, type_name: str | type, entity_id: EntityId) -> Entity:
        """Gives the address of an entity; nothing is sent. An id is a str or bytes, up to 256."""
        if isinstance(type_name, type):
            return TypedEntity(self, type_name, entity_id)
        return Entity(self, *self._address(type_name, entity_id))

    def control(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> Control:
        """Returns the control API. `timeout` applies to each request to a node."""
        return Control(BlockingAdmin(self, checks.seconds(timeout)))

    def control_async(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> AsyncControl:
        return AsyncControl(Admin(self, checks.seconds(timeout)))

    @outcome_of_call
    def query(self, type_name: str | type, where: queries.Where = None, *,
              order_by: Optional[str] = None, descending: bool = False, limit: Optional[int] = None,
              view_type: Any = None,
              timeout: Optional[float] = DEFAULT_TIMEOUT) -> queries.Results[queries.Row]:
        """Yields the rows of a type with `view=True`, to `for` or `async for`.

        `where` is a dict of fields and their values, or a list of `(field, operator, value)`.
        `limit` counts all rows. Pages are fetched as they are needed, each within `timeout`.
        """
        return queries.query(self, type_name, where, order_by, descending, limit, view_type,
                             timeout)

    @outcome_of_call
    def stored_ids(self, type_name: str | type, *, limit: Optional[int] = None,
                   timeout: Optional[float] = DEFAULT_TIMEOUT) -> queries.Results[EntityId]:
        """Yields the ids of a durable type's stored entities in the same way. It needs no view."""
        return queries.stored_ids(self, type_name, limit, timeout)

    @outcome_of_call
    def flush(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> None:
        """Waits until a node has confirmed every tell accepted so far; not until it is handled.

        Raises Undelivered if some are still pending after `timeout` seconds (None: no limit), or
        if any were lost since the last flush. If tells were denied, or no node admits the client's
        key, that error is also a NotAuthorised.
        """
        checks.seconds(timeout)
        if self.link.in_callback():
            raise WouldDeadlock("do not flush in callbacks")
        tells, done = self._own_link().queue.tells, blocking.Event()
        flush = tells.begin_flush(done.set)
        self.link.take_over()
        try:
            done.wait(timeout)
            tells.end_flush(flush)
        finally:
            tells.cancel(flush)

    async def flush_async(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> None:
        """The awaitable form of `flush`."""
        checks.seconds(timeout)
        tells, done = self._own_link().queue.tells, LoopEvent()
        flush = tells.begin_flush(done.set)
        try:
            await done.wait(timeout)
            tells.end_flush(flush)
        finally:
            tells.cancel(flush)

    def _own_link(self) -> Link:
        link = self.link
        return self._link_after_fork() if link.inherited else link

    def _link_after_fork(self) -> Link:
        raise Stopped("a worker does not run in a forked child; use shardbus.connect there")

    @staticmethod
    def _address(type_name: str, entity_id: EntityId) -> tuple:
        with outcome_of_call:
            return checks.text("type", type_name, 1, wire.TYPE_BYTES), checks.raw_id(entity_id)

    def _stamped(self, call: Call, waits: bool) -> Call:
        scope = SCOPE.get()
        return call if scope is None else scope.stamp(call, self, waits)

    def _submit_ask(self, link: Link, call: Call, retry: Optional[RetryPolicy],
                    older: Optional[bytes] = None) -> None:
        policy = self._retry if retry is None else checked_policy(retry)
        if older is not None and older != call.payload:
            call = with_older_form(link, policy, call, older)
        if policy is not None and not call.type.startswith("$"):  # those are not deduplicated
            call = first_attempt(link, policy, call)
        origin = call.origin
        if not (origin and origin.holds_ask and origin.holds_ask(call)):
            link.queue.put_ask(call)

    def submit(self, call: Call, waiting: Optional[WaitingTell] = None) -> None:
        link = self._own_link()
        link.queue.put(call, waiting)
        if final_flush.exiting and call.done is None and not threading.current_thread().daemon:
            final_flush.flush_for_exit(link)  # there may be no later chance

    @outcome_of_call
    def ask_future(self, address: tuple, method: str, value: Any, timeout: Optional[float],
                   operation: Optional[EntityId], reply_type: Any = None,
                   retry: Optional[RetryPolicy] = None, waits: bool = False) -> Future:
        handle, link = AskHandle(), self._own_link()
        link.check_threads()
        result = AskFuture(address, functools.partial(link.queue.cancel, handle), waits)
        if reply_type is not None:
            convert.reply_converter(reply_type)  # an unusable type fails here, not on the link

        def done(payload: Optional[bytes], error: Optional[ShardbusError]) -> None:
            try:
                if not result.set_running_or_notify_cancel():
                    return
                if error is not None:
                    raise error
                result.set_result(_decode_reply(payload, reply_type))
            except ShardbusError as failure:
                failure._from_call = True
                result.set_exception(failure)
            finally:
                OPEN_ASKS.pop(result, None)
                link.futures.discard(result)

        deadline = None if checks.seconds(timeout) is None else clock.now() + timeout
        call = make_call(*address, method, value, operation, deadline=deadline, done=done,
                         handle=handle)
        older = None if operation is None else packing.pack_as_0_2(value)
        OPEN_ASKS[result] = self
        link.futures.add(result)
        link.take_over()
        try:
            self._submit_ask(link, self._stamped(call, waits), retry, older)
        except BaseException:
            OPEN_ASKS.pop(result, None)
            link.futures.discard(result)
            raise
        return result

    async def ask_async(self, address: tuple, method: str, value: Any, timeout: Optional[float],
                        operation: Optional[EntityId], reply_type: Any = None,
                        retry: Optional[RetryPolicy] = None) -> Any:
        return await Entity(self, *address).ask_async(method, value, timeout, operation,
                                                      reply_type=reply_type, retry=retry)

    def tell(self, address: tuple, method: str, value: Any, operation: Optional[EntityId],
             waiting: Optional[WaitingTell] = None) -> None:
        try:
            call, scope = make_call(address[0], address[1], method, value, operation), SCOPE.get()
            if scope is None:
                self.submit(call, waiting)
            elif not scope.holds(call, self):
                if waiting is not None:
                    waiting.sender = scope.context
                self.submit(scope.stamp(call, self, False), waiting)
        except ShardbusError as error:  # `outcome_of_call` would cost a tenth of the tell
            error._from_call = True
            raise


def _tell_patience(timeout: Optional[float]) -> Optional[float]:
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
    def ask(self, method: str, payload: Any = None, timeout: Optional[float] = DEFAULT_TIMEOUT,
            operation: Optional[EntityId] = None, *, reply_type: Any = None,
            retry: Optional[RetryPolicy] = None) -> Any:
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
                        timeout: Optional[float] = DEFAULT_TIMEOUT,
                        operation: Optional[EntityId] = None, *, reply_type: Any = None,
                        retry: Optional[RetryPolicy] = None) -> Any:
        """The awaitable form of `ask`. Cancelling it removes the call if that has not started."""
        caller, loop = self._caller, asyncio.get_running_loop()
        try:
            link = caller.link
            inbox = link.inbox
            if inbox is None or inbox.loop is not loop:  # as after a fork
                link = caller._own_link()
                inbox = link.inbox = Inbox(loop)
            link.invited, ask = inbox, _AwaitedAsk(inbox, link)
            deadline = None if checks.seconds(timeout) is None else clock.now() + timeout
            call = make_call(self.type, self.id, method, payload, operation, packing.pack, deadline,
                             ask.done, ask)
            plain = (retry is None and operation is None and caller._retry is None
                     and SCOPE.get() is None and not caller._ask_limits)
            if not plain:
                call = caller._stamped(call, True)
                older = None if operation is None else packing.pack_as_0_2(payload)
                if limit := caller._ask_limits.get(loop):
                    group = (self.type, method, len((call.headers or {}).get("$chain", ())))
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
            return packing.unpack(reply) if reply_type is None else _decode_reply(reply, reply_type)
        except asyncio.CancelledError:
            link.queue.cancel(ask)
            raise
        except ShardbusError as failure:
            failure._from_call = True
            reply = ask = call = None  # or a cycle through this frame would keep the caller's too
            raise

    def ask_future(self, method: str, payload: Any = None,
                   timeout: Optional[float] = DEFAULT_TIMEOUT,
                   operation: Optional[EntityId] = None, *, reply_type: Any = None,
                   retry: Optional[RetryPolicy] = None) -> Future:
        """Like `ask`, but gives a concurrent.futures.Future at once."""
        return self._caller.ask_future((self.type, self.id), method, payload, timeout, operation,
                                       reply_type, retry)

    def watch(self, method: str, payload: Any = None, *, reply_type: Any = None) -> Watch:
        """Yields the result of a read-only method, now and whenever it changes.

        It shows only committed state, may skip values, and never goes backwards. It continues
        through moves and lost connections. Nothing is sent until a value is wanted.
        """
        return Watch(*self._watched(method, payload, reply_type))

    @outcome_of_call
    def _watched(self, method: str, payload: Any, reply_type: Any) -> tuple:
        if reply_type is not None:
            convert.reply_converter(reply_type)  # an unusable type fails here
        return (self._caller, make_call(self.type, self.id, method, payload, None),
                functools.partial(_decode_reply, reply_type=reply_type))

    def tell(self, method: str, payload: Any = None,
             operation: Optional[EntityId] = None) -> None:
        """Sends a message without an answer. Raises Overloaded when too many wait to be sent."""
        self._caller.tell((self.type, self.id), method, payload, operation)

    @outcome_of_call
    def tell_wait(self, method: str, payload: Any = None, timeout: Optional[float] = None,
                  operation: Optional[EntityId] = None) -> None:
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
                              timeout: Optional[float] = None,
                              operation: Optional[EntityId] = None) -> None:
        """The awaitable form. Cancelling it withdraws the tell unless it was just accepted."""
        checks.seconds(timeout)
        waiting = WaitingTell()
        self._caller.tell((self.type, self.id), method, payload, operation, waiting)
        await waiting.wait_async(_tell_patience(timeout))

    def activate(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> bool:
        """Starts the entity, in order with earlier messages. True if it was not active."""
        return self.ask("$activate", timeout=timeout)

    def passivate(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> bool:
        """Stops the entity in the same way and keeps only durable state. True if it was active."""
        return self.ask("$passivate", timeout=timeout)

    def shard_id(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> int:
        """Asks a node for the entity's shard."""
        return self._caller.control(timeout).owner_for(self.type, self.id).shard

    async def shard_id_async(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> int:
        return (await self._caller.control_async(timeout).owner_for(self.type, self.id)).shard

    async def activate_async(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> bool:
        return await self.ask_async("$activate", timeout=timeout)

    async def passivate_async(self, timeout: Optional[float] = DEFAULT_TIMEOUT) -> bool:
        return await self.ask_async("$passivate", timeout=timeout)


class AsyncEntity(Entity):
    """The same for asyncio: `await entity.ask(...)`."""

    ask = Entity.ask_async
    tell_wait = Entity.tell_wait_async
    activate = Entity.activate_async
    passivate = Entity.passivate_async
    shard_id = Entity.shard_id_async

    def watch(self, method: str, payload: Any = None, *, reply_type: Any = None) -> AsyncWatch:
        return AsyncWatch(*self._watched(method, payload, reply_type))


class _HasClass(Entity, Generic[Hosted]):
    def __init__(self, caller: Caller, cls: type[Hosted], entity_id: EntityId):
        super().__init__(caller, *Caller._address(type_name_of(cls), entity_id))
        self._cls = cls
        self._options: dict[str, Any] = {}

    def with_options(self: _Typed, *, timeout: Optional[float] = _KEEP,
                     operation: Optional[EntityId] = _KEEP,
                     retry: Optional[RetryPolicy] = _KEEP) -> _Typed:
        """Returns the same address, whose `call` and `call_async` pass these to `ask`."""
        other = copy.copy(self)
        given = {"timeout": timeout, "operation": operation, "retry": retry}
        other._options = self._options | {key: one for key, one in given.items()
                                          if one is not _KEEP}
        return other

    def _watched(self, method: str, payload: Any, reply_type: Any) -> tuple:
        caller, call, decode = super()._watched(method, payload, reply_type)
        if reply_type is not None or not hasattr(self._cls, method):
            return caller, call, decode
        read = reply_reader(self._cls, method)
        return caller, call, lambda data: read(decode(data))

    @property
    def call_async(self) -> Hosted:
        """The awaitable form of `call`."""
        ask = functools.partial(self.ask_async, **self._options)
        return cast(Hosted, Calls(self._cls, ask, True))


class TypedEntity(_HasClass[Hosted]):
    """An address that knows its class: `bus.entity(Wallet, "ann").call.add(5)`."""

    @property
    def call(self) -> Hosted:
        """The handlers as functions that ask, and convert the reply to the annotated type."""
        return cast(Hosted, Calls(self._cls, functools.partial(self.ask, **self._options), False))


class AsyncTypedEntity(_HasClass[Hosted], AsyncEntity):
    """The same for asyncio: `await entity.call.add(5)`."""

    @property
    def call(self) -> Hosted:
        return self.call_async


ROUTES = {"any": Session, "owners": Owners}
_FORK_LOCKS: dict = {}  # by process id, because a child inherits a lock in any state


class Client(Caller):
    """A connection to a cluster; it reconnects by itself.

    `route` is "any" (one node at a time, which forwards) or "owners" (straight to the node that
    runs the entity). Threads: safe from any. Use it as a context manager, or call `close`.
    In a forked child it opens a connection of its own when it is first used.

    For nodes with keys, `client_key` is the path of the client's secret certificate, and
    `server_key` that of the nodes' public certificate or of a folder of them. An invalid file
    raises InvalidArgument. The files are read again after a failed handshake.
    """

    def __init__(self, addresses: Union[str, Sequence[str]], cluster: str = "", name: str = "",
                 max_waiting: int = 4096, route: str = "any", *,
                 retry: Optional[RetryPolicy] = None, max_waiting_bytes: int = MAX_WAITING_BYTES,
                 client_key: KeyPath = None, server_key: KeyPath = None):
        checked_policy(retry)
        checks.whole("max_waiting_bytes", max_waiting_bytes, 1, sys.maxsize)
        if route not in ROUTES:
            raise InvalidArgument(f"route {route!r} is none of {', '.join(ROUTES)}")
        self._route = ROUTES[route]
        self._settings = Settings("client", 0, name, cluster, max_waiting=max_waiting,
                                  addresses=listed(addresses), max_waiting_bytes=max_waiting_bytes,
                                  credentials=credentials(client_key, server_key))
        self._closed = False
        super().__init__(self._start_link(), retry)

    def _start_link(self) -> Link:
        link = Link(self._route(self._settings._replace(sender=new_sender())))
        link.start()
        weakref.finalize(self, link.release).atexit = False
        return link

    def _link_after_fork(self) -> Link:
        with _FORK_LOCKS.setdefault(os.getpid(), threading.RLock()):
            if self.link.inherited:
                if self._closed:
                    raise Stopped("the client is closed")
                self.link = self._start_link()
            return self.link

    def close(self, timeout: Optional[float] = None) -> None:
        """Sends what was handed over, says goodbye, and ends every open ask.

        It waits out backpressure. After `timeout` seconds, or three without a response from a node,
        it gives up and logs how many tells are undelivered.
        """
        if checks.seconds(timeout) is not None:
            self.link.limit_stop(timeout)
        self._closed = True
        self.link.stop()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient(Client):
    """The same for asyncio. The event loop does the I/O while it is making asks."""

    control = Caller.control_async
    flush = Caller.flush_async

    @overload
    def entity(self, type_name: str, entity_id: EntityId) -> AsyncEntity: ...

    @overload
    def entity(self, type_name: type[Hosted], entity_id: EntityId) -> AsyncTypedEntity[Hosted]: ...

    def entity(self, type_name: str | type, entity_id: EntityId) -> AsyncEntity:
        if isinstance(type_name, type):
            return AsyncTypedEntity(self, type_name, entity_id)
        return AsyncEntity(self, *self._address(type_name, entity_id))

    async def aclose(self, timeout: Optional[float] = None) -> None:
        if checks.seconds(timeout) is not None:
            self.link.limit_stop(timeout)
        try:
            await asyncio.get_running_loop().run_in_executor(None, self.close)
        except asyncio.CancelledError:
            self.link.limit_stop(final_flush.PATIENCE)
            raise

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()


@outcome_of_call
def connect(addresses: Union[str, Sequence[str]] = "tcp://127.0.0.1:7400", *, timeout: float = 5.0,
            cluster: str = "", name: str = "", route: str = "any",
            retry: Optional[RetryPolicy] = None, max_waiting: int = 4096,
            max_waiting_bytes: int = MAX_WAITING_BYTES, client_key: KeyPath = None,
            server_key: KeyPath = None) -> Client:
    """Connects to a node, the first of `addresses` that answers, and waits for its welcome.

    Raises NotAuthorised if a key is wrong or missing; see Client for the keys.
    """
    checks.seconds(timeout)
    client = Client(addresses, cluster, name, max_waiting, route, retry=retry,
                    max_waiting_bytes=max_waiting_bytes, client_key=client_key,
                    server_key=server_key)
    try:
        client.link.wait_welcome(timeout)
    except BaseException:
        client.close()
        raise
    return client


async def connect_async(addresses: Union[str, Sequence[str]] = "tcp://127.0.0.1:7400", *,
                        timeout: float = 5.0, cluster: str = "", name: str = "",
                        route: str = "any", retry: Optional[RetryPolicy] = None,
                        max_waiting: int = 4096,
                        max_waiting_bytes: int = MAX_WAITING_BYTES, client_key: KeyPath = None,
                        server_key: KeyPath = None) -> AsyncClient:
    """`connect` for asyncio."""
    checks.seconds(timeout)
    client = AsyncClient(addresses, cluster, name, max_waiting, route, retry=retry,
                         max_waiting_bytes=max_waiting_bytes, client_key=client_key,
                         server_key=server_key)
    loop = asyncio.get_running_loop()
    try:
        await loop.run_in_executor(None, client.link.wait_welcome, timeout)
    except BaseException as error:
        if isinstance(error, ShardbusError):
            error._from_call = True
        await client.aclose()
        raise
    return client
