"""One read that missed the cache: it joins an identical ask, or sends one that others can join."""

from __future__ import annotations

import asyncio
import functools
from collections.abc import Callable

from .. import clock, replies, wire
from ..call import Call
from ..client.client import Caller
from ..client.entity import DEFAULT_TIMEOUT
from ..client.retry import RetryPolicy
from ..concurrency import blocking
from ..concurrency.inbox import Inbox, LoopEvent
from ..error_table import CallCycle, Expired, StaleOwner, Timeout, WouldDeadlock
from ..errors import ShardbusError
from ..hashing import shard_of
from ..session.open_asks import GRACE
from .flights import Flight, Flights, Wake
from .reply_store import ReadKey


class SharedRead:
    def __init__(self, flights: Flights, key: ReadKey, caller: Caller, call: Call,
                 timeout: float | None, retry: RetryPolicy | None) -> None:
        self._flights = flights
        self._key = key
        self._caller = caller
        self._retry = retry
        self._began = clock.now()
        deadline = self._began + (wire.TIME_LEFT_MS / 1000 if timeout is None else timeout)
        self._call = caller._stamped(call._replace(deadline=deadline), True)
        self._deadline: float = self._call.deadline or deadline  # a handler's own may be sooner
        self._may_join = not _needs_own_chain(self._call, caller)
        self._sent: Flight | None = None

    def wait(self) -> bytes:
        """Returns the encoded reply, or raises the error."""
        if self._caller.link.in_callback():
            raise WouldDeadlock("do not wait for a read in callbacks")
        self._caller.link.take_over()
        while True:
            finished = blocking.Event(self._key.address)
            found = self._join_or_send(finished.set, lambda: None)
            if isinstance(found, bytes):
                return found
            try:
                finished.wait(self._patience(found))
            finally:
                self._flights.leave(found, finished.set)
            if (reply := self._reply_of(found)) is not None:
                return reply

    async def wait_async(self) -> bytes:
        while True:
            finished = LoopEvent()
            joined = self._flights.join(self._key, finished.set) if self._may_join else None
            found = joined or self._join_or_send(finished.set, await self._take_slot())
            if isinstance(found, bytes):
                return found
            try:
                await finished.wait(self._patience(found))
            finally:
                self._flights.leave(found, finished.set)
            if (reply := self._reply_of(found)) is not None:
                return reply

    async def _take_slot(self) -> Callable[[], None]:
        """Waits until a worker may open another ask. Returns what gives the slot back."""
        loop = asyncio.get_running_loop()
        limit, group = self._caller._ask_limits.get(loop), (self._call.type, self._call.method)
        if limit is None:
            return lambda: None
        await limit.acquire(group, self._deadline - clock.now())
        return functools.partial(Inbox(loop).post, limit.release, group)

    def _join_or_send(self, wake: Wake, release: Callable[[], None]) -> Flight | bytes:
        # An impatient first caller must not end the ask for those who join it.
        deadline = max(self._deadline, clock.now() + DEFAULT_TIMEOUT)
        flights, new = self._flights, Flight(self._key, deadline, _chained(self._call))
        found = flights.join_or_begin(new, wake, self._may_join)
        if found is not new:
            release()
            return found

        def done(reply: bytes | None, error: ShardbusError | None) -> None:
            release()
            flights.finish(new, reply, error)

        self._sent = new
        try:
            self._caller._submit_ask(self._caller._own_link(),
                                     self._call._replace(deadline=deadline, done=done), self._retry)
        except ShardbusError as refusal:
            done(None, refusal)
        except BaseException:
            done(None, Expired("the caller that was sending the shared ask was interrupted"))
            raise
        return new

    def _patience(self, flight: Flight) -> float:
        """Leaves time for the error of an ask that ends with this read, since it says more."""
        ends_too = flight.deadline <= self._deadline
        return max(0.0, self._deadline + (2 * GRACE if ends_too else 0) - clock.now())

    def _reply_of(self, flight: Flight) -> bytes | None:
        """Returns None if the read has to start again."""
        outcome, now = flight.outcome, clock.now()
        if isinstance(outcome, bytes):
            return outcome
        if outcome is None:
            raise Timeout(f"no reply to the shared ask within {now - self._began:.3g} s")
        if flight is not self._sent and now < self._deadline and _concerns_sender(flight, now):
            return None
        raise replies.copy_error(outcome, outcome.text)  # each caller needs its own traceback


def _concerns_sender(flight: Flight, now: float) -> bool:
    """True if the ask may have failed only because of its deadline or the entity that sent it."""
    if isinstance(flight.outcome, (Timeout, Expired)):
        return now >= flight.deadline - GRACE
    return flight.from_handler and isinstance(flight.outcome, (CallCycle, StaleOwner))


def _chained(call: Call) -> bool:
    return call.headers is not None and ("$act" in call.headers or "$chain" in call.headers)


def _needs_own_chain(call: Call, caller: Caller) -> bool:
    """True if a handler of the target's shard may be waiting for this read.

    The node has to see that chain: to report a cycle, and to let the ask into a moving shard.
    """
    chain = call.headers.get("$chain", ()) if call.headers else ()
    waiting = [entity_id for type_name, entity_id, _ in chain if type_name == call.type]
    if not waiting:
        return False
    kind = getattr(caller, "_classes", {}).get(call.type)
    if kind is None or kind.cls.__shardbus_type__.placement.partitioner:
        return True
    shard = shard_of(call.id, kind.shard_count)
    return any(shard_of(entity_id, kind.shard_count) == shard for entity_id in waiting)
