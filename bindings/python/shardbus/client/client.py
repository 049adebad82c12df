"""Calling entities: `connect` for threads, `connect_async` for asyncio."""

from __future__ import annotations

import asyncio
import functools
import os
import random
import sys
import threading
import weakref
from typing import Any, Optional, Sequence, Union, overload

from ..concurrency import blocking
from .. import checks, clock, wire
from ..session import final_flush
from ..session.addresses import listed
from .admin import Admin, BlockingAdmin
from ..concurrency.ask_limit import AskLimit
from ..concurrency.blocking import OPEN_ASKS, AskFuture
from ..call import AskHandle, Call
from .control import AsyncControl, Control
from ..session.credentials import KeyPath, credentials
from .entity import (DEFAULT_TIMEOUT, AsyncEntity, AsyncTypedEntity, Entity, EntityId, Hosted,
                     TypedEntity, _decode_reply, make_call)
from ..error_table import InvalidArgument, Stopped, WouldDeadlock
from ..errors import ShardbusError, outcome_of_call
from ..concurrency.inbox import LoopEvent
from ..session.link import Link
from ..session.owners import Owners
from . import queries
from .retry import RetryPolicy, checked_policy, first_attempt, with_older_form
from ..concurrency.scope import SCOPE
from ..session.send_queue import WaitingTell
from ..session.session import Session
from ..session.settings import MAX_WAITING_BYTES, Settings
from ..values import convert, packing


def new_sender() -> int:
    return random.SystemRandom().randint(1, wire.MAX_INTEGER)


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
        if policy is not None and not wire.is_internal(call.type):  # not deduplicated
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
                   retry: Optional[RetryPolicy] = None, waits: bool = False) -> AskFuture:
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
                result.set_result(_decode_reply(payload, reply_type, address[0]))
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

        It waits out backpressure. After `timeout` seconds it gives up and logs how many tells are
        undelivered. Without a timeout, it does so after three seconds in which no node responds.
        """
        if checks.seconds(timeout) is not None:
            self.link.limit_stop(timeout)
            self.link.allow_stop(timeout)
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
            self.link.allow_stop(timeout)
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
