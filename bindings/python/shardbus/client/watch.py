"""What `Entity.watch` returns: the results of a read-only method, as they change."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, TypeVar

from .. import checks, replies
from ..call import Call
from ..concurrency import blocking
from ..concurrency.inbox import LoopEvent
from ..error_table import Cancelled, InvalidArgument, Stopped, Timeout, WouldDeadlock
from ..errors import ShardbusError, outcome_of_call
from ..session.watch_feed import WatchFeed

if TYPE_CHECKING:
    from .client import Caller

_Self = TypeVar("_Self", bound="_Watch")


class NextValue:
    """Keeps a value until it is taken, so that a timeout or a cancelled task loses none."""

    noun = "watch"
    late = "no new value within {} s; the watch is still open"

    def __init__(self, feed: WatchFeed) -> None:
        self._feed = feed
        self._lock = threading.RLock()  # a signal handler may close the watch
        self._value: Any = None
        self._error: ShardbusError | None = None
        self._wake: Callable[[], None] | None = None
        self._requested = False

    @contextlib.contextmanager
    def wanted(self, wake: Callable[[], None]) -> Iterator[bool]:
        """Yields whether the caller has to wait for `wake`."""
        if self._feed.link.inherited:
            raise Stopped(f"the {self.noun} was opened before a fork; open another in this "
                          "process")
        self._feed.link.check_started()
        try:
            with self._lock:
                if self._wake is not None:
                    raise InvalidArgument("another `next` is waiting; give each reader its own "
                                          f"{self.noun}")
                self._wake = wake
                waits = self._value is None and self._error is None
                if waits and not self._requested:
                    self._requested = True
                    self._feed.request(self)
            yield waits
        finally:
            if self._wake is wake:
                self._wake = None

    def take(self, timeout: float | None) -> Any:
        with self._lock:
            value, self._value = self._value, None
        if self._error is not None:
            raise replies.copy_error(self._error, self._error.text)
        if value is None:
            raise Timeout(self.late.format(timeout))
        return value

    def received(self, value: Any) -> bool:
        with self._lock:
            self._value, wake = value, self._wake
            self._requested = value is None and wake is not None and self._error is None
            if value is not None and wake is not None:
                wake()
            return self._requested

    def interrupted(self) -> bool:
        return self.received(None)

    def ended(self, error: ShardbusError) -> None:
        with self._lock:
            self._error, wake = self._error or error, self._wake
        if wake is not None:
            wake()


class _Watch:
    _holder = NextValue

    def __init__(self, caller: Caller, read: Call, decode: Callable[[Any], Any]) -> None:
        self._caller = caller  # a client is closed when it is collected
        self._target = (read.type, read.id)
        self._decode = decode
        self._feed = WatchFeed(caller._own_link(), read)
        self._next = self._holder(self._feed)
        self._closed = False

    async def next_async(self, timeout: float | None = None) -> Any:
        """The awaitable form of `Watch.next`. Cancelling it loses no value."""
        with outcome_of_call:
            checks.seconds(timeout)
            arrived = LoopEvent()
            with self._next.wanted(arrived.set) as waits:
                if waits:
                    await arrived.wait(timeout)
                return self._decode(self._next.take(timeout))

    def close(self) -> None:
        """Ends a loop over the watch; `next` raises Cancelled. Any thread may call it."""
        self._closed = True
        if not self._feed.link.inherited:
            self._next.ended(Cancelled(f"the {self._next.noun} is closed"))
            self._feed.close()

    async def aclose(self) -> None:
        self.close()

    def __aiter__(self: _Self) -> _Self:
        return self

    async def __anext__(self) -> Any:
        try:
            return await self.next_async()
        except ShardbusError:
            if self._closed:
                raise StopAsyncIteration from None
            raise

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self: _Self) -> _Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class Watch(_Watch):
    """An iterator, and an async iterator. Threads: any, but only one may wait at a time."""

    def next(self, timeout: float | None = None) -> Any:
        """Returns the current value the first time, and then waits for a different one.

        The watch stays usable after a Timeout, and after a value that does not fit `reply_type`.
        An error from the node ends it, and every later call raises that error again.
        """
        with outcome_of_call:
            checks.seconds(timeout)
            link, arrived = self._feed.link, blocking.Event(self._target)
            if link.in_callback():
                raise WouldDeadlock("do not wait for a watch in callbacks")
            link.check_threads()
            with self._next.wanted(arrived.set) as waits:
                if waits:
                    link.take_over()
                    arrived.wait(timeout)
                return self._decode(self._next.take(timeout))

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Any:
        try:
            return self.next()
        except ShardbusError:
            if self._closed:
                raise StopIteration from None
            raise


class AsyncWatch(_Watch):
    """The same for asyncio: `async for value in watch`, or `await watch.next()`."""

    next = _Watch.next_async
