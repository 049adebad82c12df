"""The address that `ReadCache.wrap` returns."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import Any

from .. import checks
from ..client.entity import (
    DEFAULT_TIMEOUT,
    AsyncEntity,
    Entity,
    _decode_reply,
    _HasClass,
    make_call,
)
from ..client.retry import RetryPolicy, checked_policy
from ..client.typed_calls import Calls
from ..errors import outcome_of_call
from ..values import convert
from .entity_checks import follow_client
from .flights import Flights
from .reply_store import ReadKey
from .shared_read import SharedRead


class CachedEntity:
    """Has an Entity's `ask`, `tell`, `tell_wait`, `enqueue` and their async forms. Thread-safe."""

    def __init__(self, flights: Flights, entity: Entity, reads: frozenset[str]) -> None:
        self._flights = flights
        self._entity = entity
        self._reads = reads
        self.type = entity.type
        self.id = entity.id
        follow_client(self, entity, "ask", "tell_wait", "enqueue")

    def __repr__(self) -> str:
        return f"CachedEntity({self.type!r}, {self.id!r})"

    @property
    def call(self) -> Any:
        """The typed calls of an entity that was addressed by its class, with its options."""
        return self._calls(self.ask, isinstance(self._entity, AsyncEntity))

    @property
    def call_async(self) -> Any:
        return self._calls(self.ask_async, True)

    def ask(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
            operation: str | bytes | None = None, *, reply_type: Any = None,
            retry: RetryPolicy | None = None) -> Any:
        """Each read has its own timeout and gets its own copy of the value.

        The read that sends the ask supplies its retry policy and trace context. An ask with an
        `operation` is always sent.
        """
        if operation or not self._is_read(method):
            with self._sending(method):
                return self._entity.ask(method, payload, timeout, operation, reply_type=reply_type,
                                        retry=retry)
        with outcome_of_call:
            read = self._begin(method, payload, timeout, reply_type, retry)
            reply = read if isinstance(read, bytes) else read.wait()
            return _decode_reply(reply, reply_type, self.type)

    async def ask_async(self, method: str, payload: Any = None,
                        timeout: float | None = DEFAULT_TIMEOUT,
                        operation: str | bytes | None = None, *, reply_type: Any = None,
                        retry: RetryPolicy | None = None) -> Any:
        """The awaitable form of `ask`. Cancelling a read does not affect other callers."""
        if operation or not self._is_read(method):
            with self._sending(method):
                return await self._entity.ask_async(method, payload, timeout, operation,
                                                    reply_type=reply_type, retry=retry)
        with outcome_of_call:
            read = self._begin(method, payload, timeout, reply_type, retry)
            reply = read if isinstance(read, bytes) else await read.wait_async()
            return _decode_reply(reply, reply_type, self.type)

    def tell(self, method: str, payload: Any = None, operation: str | bytes | None = None) -> None:
        with self._sending(method):
            self._entity.tell(method, payload, operation)

    def tell_wait(self, method: str, payload: Any = None, timeout: float | None = None,
                  operation: str | bytes | None = None) -> None:
        with self._sending(method):
            self._entity.tell_wait(method, payload, timeout, operation)

    async def tell_wait_async(self, method: str, payload: Any = None, timeout: float | None = None,
                              operation: str | bytes | None = None) -> None:
        with self._sending(method):
            await self._entity.tell_wait_async(method, payload, timeout, operation)

    def enqueue(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
                operation: str | bytes | None = None, *, retry: RetryPolicy | None = None) -> None:
        """A read that follows may still run before the stored message does."""
        with self._sending(method):
            self._entity.enqueue(method, payload, timeout, operation, retry=retry)

    async def enqueue_async(self, method: str, payload: Any = None,
                            timeout: float | None = DEFAULT_TIMEOUT,
                            operation: str | bytes | None = None, *,
                            retry: RetryPolicy | None = None) -> None:
        with self._sending(method):
            await self._entity.enqueue_async(method, payload, timeout, operation, retry=retry)

    def _calls(self, ask: Callable[..., Any], awaits: bool) -> Any:
        entity = self._entity
        if not isinstance(entity, _HasClass):
            raise AttributeError("typed calls need the class; wrap bus.entity(YourClass, id)")
        return Calls(entity._cls, functools.partial(ask, **entity._options), awaits)

    def _is_read(self, method: object) -> bool:
        return isinstance(method, str) and method in self._reads

    @contextlib.contextmanager
    def _sending(self, method: str) -> Iterator[None]:
        """Invalidates before, so that a read queues behind the write, and after, whatever came."""
        if not self._is_read(method):
            self._flights.invalidate((self.type, self.id))
        try:
            yield
        finally:
            if not self._is_read(method):
                self._flights.invalidate((self.type, self.id))

    def _begin(self, method: str, payload: Any, timeout: float | None, reply_type: Any,
               retry: RetryPolicy | None) -> bytes | SharedRead:
        checks.seconds(timeout)
        checked_policy(retry)
        if reply_type is not None:
            convert.reply_converter(reply_type)
        caller, call = self._entity._caller, make_call(self.type, self.id, method, payload, None)
        key = ReadKey((self.type, self.id), method, call.payload, caller._own_link())
        reply = self._flights.cached(key)
        if reply is not None:
            return reply
        if self._flights.watches:  # otherwise a method that cannot be watched would just never hit
            call = call._replace(headers={**(call.headers or {}), "$read": True})
        return SharedRead(self._flights, key, caller, call, timeout, retry)
