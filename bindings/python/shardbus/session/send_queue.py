"""Admits calls from any thread to a link, within limits on their count and bytes."""

from __future__ import annotations

import collections
import threading
from collections.abc import Callable, Hashable
from typing import TYPE_CHECKING, Any

from .. import clock
from ..call import AskHandle, Call
from ..concurrency import blocking, pool
from ..concurrency.inbox import LoopEvent
from ..error_table import NotAuthorised, Overloaded, Stopped
from ..errors import ShardbusError
from .outbox import Outbox
from .paused_targets import PausedTargets
from .session import Session
from .tell_ledger import TellLedger, refuse

if TYPE_CHECKING:
    from ..worker.context import Context
    from .link import Link

LAST_TELLS = 64


class WaitingTell:
    """Passed with a tell that waits for capacity instead of raising Overloaded."""

    __slots__ = ("queue", "wake", "ended", "error", "sender")

    def __init__(self) -> None:
        self.queue: SendQueue | None = None  # set only if the tell has to wait
        self.wake: Callable[[], None] | None = None
        self.sender: Context | None = None  # if it comes from a handler
        self.ended = False
        self.error: ShardbusError | None = None

    def end(self, error: ShardbusError | None) -> None:
        self.error, self.ended = error, True
        if self.wake is not None:
            self.wake()

    def wait(self, timeout: float | None, target: Hashable) -> None:
        if self.queue is not None:
            try:
                # Credit may return only after the target has run, which may need a handler thread.
                event = blocking.Event(target) if pool.current() else blocking.Event()
                self.wake = event.set
                self.queue._link.take_over()
                if not self.ended:
                    event.wait(timeout)
            finally:
                self.queue.withdraw(self)
            self._raise_error()

    async def wait_async(self, timeout: float | None) -> None:
        if self.queue is not None:
            try:
                event = LoopEvent()
                self.wake = event.set
                if not self.ended:
                    await event.wait(timeout)
            finally:
                self.queue.withdraw(self)
            self._raise_error()

    def _raise_error(self) -> None:
        if self.error is not None:
            self.error._from_call = True
            raise self.error


class SendQueue:
    """Thread-safe. The calls themselves wait in the link and then in its session."""

    def __init__(self, link: Link) -> None:
        self.tells = TellLedger()
        self.denial = ""  # why no node admits us, while that is so
        self._link = link
        self._session = link.session
        self._max_count = link.session.settings.max_waiting
        self._burst = self._max_count // 8
        self._max_bytes = link.session.settings.max_waiting_bytes
        self._lock = threading.RLock()  # a signal handler or a finalizer may tell
        # Payload bytes handed to the link, and those that it has passed on to the session.
        self._bytes_in = self._bytes_out = 0
        # Not accepted yet. Each entry is a thread or task that waits, oldest first.
        self._blocked: collections.OrderedDict[WaitingTell, Call] = collections.OrderedDict()
        # Those that wait for their entity instead, so that they hold up nobody else.
        self._parked: dict[WaitingTell, Call] = {}
        self._paused: PausedTargets = getattr(self._session, "paused", PausedTargets())
        self._seen = -1  # their version when the parked ones were last looked at
        self._load = (0, 0)  # messages and bytes, when they were last counted
        self._started = self._closed = False
        self._cancelled: list[AskHandle] = []

    def put(self, call: Call, waiting: WaitingTell | None = None) -> None:
        """Accepts the call or raises Overloaded. With `waiting`, it is put in line instead."""
        if not self._started:
            self._link.check_started()
            self._started = True
        with self._lock:
            if self.denial and call.done is None:
                raise NotAuthorised(self.denial)
            if self._paused.targets and self._paused.refuses(call):
                self._park(call, waiting)
                return
            full = self._is_full(call)
            if waiting is not None:
                if self._closed:
                    raise Stopped("the client is closed")
                if full or self._blocked:
                    waiting.queue = self
                    self._blocked[waiting] = call
                    self._link.wake()
                    return
            if full:
                raise self._overloaded()
            self._bytes_in += len(call.payload)
            if call.done is None:
                call = call.in_batch(self.tells.accept())
        self._link.call(call)

    def put_ask(self, call: Call) -> None:
        """Like `put`. While nothing has backed up, only the link's own queue needs counting."""
        link = self._link
        if len(link.calls) < self._burst and self._started and not (
                link.timers or self._session.waiting or self._paused.targets):
            with self._lock:
                total = self._bytes_in + len(call.payload)
                if fits := total - self._bytes_out <= self._max_bytes:
                    self._bytes_in = total
            if fits:
                link.call(call)
                return
        self.put(call)

    def cancel(self, handle: AskHandle) -> None:
        if handle.cancelled or not self._link.runs():
            return
        with self._lock:
            handle.cancelled = True
            self._cancelled.append(handle)
            first = len(self._cancelled) == 1
        if first:
            self._link.call(self._pass_on_cancellations)

    def _pass_on_cancellations(self) -> None:
        with self._lock:
            handles, self._cancelled = self._cancelled, []
        asks: dict[Outbox, list[int]] = {}
        for handle in handles:
            if handle.outbox is not None:
                asks.setdefault(handle.outbox, []).append(handle.correlation)
        for outbox, correlations in asks.items():
            # The newest go first, or ending a running handler would start the ask behind it.
            outbox.cancel(sorted(correlations, reverse=True))
        for session in self._session.sessions:
            session.flush(clock.now())  # a smaller message behind them may have credit

    def _park(self, call: Call, waiting: WaitingTell | None) -> None:
        if waiting is None:
            raise self._paused.error(call)
        if self._closed:
            raise Stopped("the client is closed")
        waiting.queue = self
        self._parked[waiting] = call
        self._seen = -1
        self._link.wake()  # the pause may have ended just now

    def _unpark(self) -> None:
        with self._lock:
            self._seen = self._paused.version
            for waiting, call in list(self._parked.items()):
                if not self._paused.refuses(call):
                    self._blocked[waiting] = self._parked.pop(waiting)
                elif waiting.sender and (waiting.sender._interrupted or self._paused.leaving):
                    self._finish_handler(waiting, waiting.sender)

    def _finish_handler(self, waiting: WaitingTell, sender: Context) -> None:
        """Its entity is about to move, and would lose its state if the handler went on waiting."""
        sender._last_tells += 1
        call = self._parked.pop(waiting)
        if sender._last_tells <= LAST_TELLS:
            self._blocked[waiting] = call
        else:
            waiting.end(self._paused.error(call))

    def admit_blocked(self) -> None:
        """Called by the link whenever capacity may have become free."""
        if self._parked and self._seen != self._paused.version:
            self._unpark()
        while self._blocked:
            with self._lock:
                first = next(iter(self._blocked.items()), None)
                if first is None or self._is_full(first[1]):
                    return
                del self._blocked[first[0]]
                self._bytes_in += len(first[1].payload)
                self._link.call(first[1].in_batch(self.tells.accept()))
                first[0].end(None)

    def withdraw(self, waiting: WaitingTell) -> None:
        """Ends it with Overloaded, unless it has ended already."""
        with self._lock:
            if waiting in self._parked:
                waiting.end(self._paused.error(self._parked.pop(waiting)))
            elif self._blocked.pop(waiting, None) is not None:
                waiting.end(self._overloaded())
                self._link.wake()  # a smaller one behind it may fit

    def deny(self, reason: str) -> None:
        """Refuses new tells until `reason` is empty again. Accepted ones go on waiting."""
        if reason == self.denial:
            return
        with self._lock:
            self.denial = reason
            while reason and self._blocked:
                self._blocked.popitem()[0].end(NotAuthorised(reason))
        self.tells.set_blocked(reason)

    def close(self) -> None:
        """Refuses the tells that wait for capacity, now and later."""
        with self._lock:
            self._closed = True
            while self._parked:
                self._parked.popitem()[0].end(Stopped("the client is closed"))
            while self._blocked:
                self._blocked.popitem()[0].end(Stopped("the client is closed"))

    def _is_full(self, call: Call) -> bool:
        link, queued = self._link, self._session.waiting
        count = len(link.calls) + len(link.timers)
        if count >= self._burst:  # an event loop would send nothing before the burst has ended
            link.take_over()
        size = self._bytes_in - self._bytes_out + link.timer_bytes + (
            queued and self._session.waiting_bytes)
        self._load = (count + queued, size)
        # An empty queue takes any message, so that a low byte limit cannot block one for good.
        return (count + queued >= self._max_count
                or (size > 0 and size + len(call.payload) > self._max_bytes))

    def _overloaded(self) -> Overloaded:
        count, size = self._load
        return Overloaded(f"{count} messages of {size} bytes wait to be sent already: wait for "
                          "answers, use tell_wait, or raise max_waiting or max_waiting_bytes")

    def pass_on(self, call: Call, following: collections.deque[Any]) -> None:
        """On the link's thread. The session may take more calls from `following`."""
        size, now = len(call.payload), clock.now()
        try:
            self._session.call(call, now, accepted=True)
            if following and isinstance(self._session, Session):
                size += self._session.send_run(following, now)
        except ShardbusError as error:
            refuse(call, error, self._session.counters)
        finally:
            self._bytes_out += size
