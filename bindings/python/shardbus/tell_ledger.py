"""Follows every accepted tell until a node confirms it or it is reported as undelivered.

A node reads a session in order, so a PONG or an answer confirms every tell sent before its PING or
ask. Tells are counted in batches, one per flush, because several sessions confirm out of order.
"""

from __future__ import annotations

import collections
import logging
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from .error_table import UnknownOutcome
from .errors import ShardbusError

if TYPE_CHECKING:
    from .session import Call

LOG = logging.getLogger("shardbus")


class Undelivered(UnknownOutcome):
    """Raised by `flush`: no node has confirmed `count` tells.

    The client is still trying to deliver `pending` of them. It has given up on the `lost` ones,
    which may or may not have arrived.
    """

    pending = 0
    lost = 0

    @property
    def count(self) -> int:
        return self.pending + self.lost


def _tells(count: int) -> str:
    return "1 tell" if count == 1 else f"{count} tells"


def refuse(call: Call, error: ShardbusError, counters: collections.Counter[str]) -> None:
    """Ends a call that was accepted but cannot be sent."""
    if call.done is not None:
        call.done(None, error)
        return
    counters["tells_refused"] += 1
    LOG.warning("a tell to %s could not be sent: %s", call.type, error)
    if call.batch is not None:
        call.batch.ledger.settle(call.batch, 1, lost=True)


class Batch:
    """The tells accepted between two flushes."""

    __slots__ = ("ledger", "pending", "flushes")

    def __init__(self, ledger: TellLedger) -> None:
        self.ledger = ledger
        self.pending = 0
        self.flushes: set[Flush] = set()  # wait for this batch and all earlier ones


class Flush:
    """Waits for the tells that were accepted before it began."""

    def __init__(self, wake: Callable[[], None], reported: int) -> None:
        self.wake = wake
        self.reported = reported  # losses that earlier flushes have raised
        self.last: Batch | None = None  # None: nothing is left to wait for


class TellLedger:
    """Thread-safe. It never logs under its lock, because a log handler may tell."""

    def __init__(self) -> None:
        self.pending = 0
        self.confirmed = 0
        self._lost = self._raised = self._logged = 0  # running totals
        self._lock = threading.RLock()  # a signal handler or a finalizer may tell
        self._batches: collections.OrderedDict[Batch, None] = collections.OrderedDict()
        self._current: Batch | None = None

    def accept(self) -> Batch:
        with self._lock:
            batch = self._current
            if batch is None:
                batch = self._current = Batch(self)
                self._batches[batch] = None
            batch.pending += 1
            self.pending += 1
            return batch

    def settle(self, batch: Batch, count: int, lost: bool) -> None:
        with self._lock:
            count = min(count, batch.pending)  # none, if they were abandoned
            batch.pending -= count
            self.pending -= count
            if lost:
                self._lost += count
            else:
                self.confirmed += count
            if not batch.pending and not batch.flushes:
                self._remove(batch)
            while self._batches and not (oldest := next(iter(self._batches))).pending:
                self._remove(oldest)

    def _remove(self, batch: Batch) -> None:
        self._batches.pop(batch, None)
        if batch is self._current:
            self._current = None
        while batch.flushes:
            flush = batch.flushes.pop()
            flush.last = None
            flush.wake()

    def begin_flush(self, wake: Callable[[], None]) -> Flush:
        """Calls `wake`, now or from another thread, once nothing is left to wait for."""
        with self._lock:
            flush = Flush(wake, self._raised)
            self._current = None
            if self._batches:
                flush.last = next(reversed(self._batches))
                flush.last.flushes.add(flush)
            else:
                wake()
            return flush

    def pending_in(self, flush: Flush) -> int:
        with self._lock:
            count = 0
            for batch in self._batches if flush.last is not None else ():
                count += batch.pending
                if batch is flush.last:
                    break
            return count

    def cancel(self, flush: Flush) -> None:
        with self._lock:
            if flush.last is not None:
                flush.last.flushes.discard(flush)

    def end_flush(self, flush: Flush) -> None:
        """Raises Undelivered unless all of its tells were confirmed."""
        with self._lock:
            pending, lost = self.pending_in(flush), self._lost - flush.reported
            self._raised = self._lost
            self.cancel(flush)
        if not pending and not lost:
            return
        parts = [f"{pending} still pending (flush again to keep waiting)"] if pending else []
        parts += [f"{lost} given up (repeat with operation ids)"] if lost else []
        error = Undelivered(f"{_tells(pending + lost)} not confirmed by a node: {', '.join(parts)}")
        error.pending, error.lost = pending, lost
        raise error

    def abandon(self, occasion: str) -> None:
        """Gives up on all pending tells. Logs them, and the losses that no flush has raised."""
        with self._lock:
            batches = list(self._batches)
            count = self.pending + self._lost - max(self._raised, self._logged)
        if count:
            LOG.warning("%s with %s undelivered or unconfirmed; call flush() to wait for delivery",
                        occasion, _tells(count))
        with self._lock:
            for batch in batches:
                self.settle(batch, batch.pending, lost=True)
            self._logged = self._lost


class SentTells:
    """The tells that one session has sent and its node has not confirmed."""

    def __init__(self) -> None:
        self.total = 0  # sent, ever
        self._settled = 0
        # Each run is a batch and the value of `total` before its first tell.
        self._runs: collections.deque[tuple[Batch | None, int]] = collections.deque()

    @property
    def unconfirmed(self) -> int:
        return self.total - self._settled

    def add(self, batch: Batch | None) -> None:
        if not self._runs or self._runs[-1][0] is not batch:
            self._runs.append((batch, self.total))
        self.total += 1

    def confirm(self, total: int) -> None:
        """The node has read the first `total` tells."""
        if total > self._settled:
            self._settle(total, lost=False)

    def lose(self, peer: str, why: str) -> None:
        if self.unconfirmed:
            LOG.warning("%s sent to %s may be lost: %s", _tells(self.unconfirmed), peer, why)
            self._settle(self.total, lost=True)

    def _settle(self, total: int, lost: bool) -> None:
        while self._settled < total:
            batch = self._runs[0][0]
            end = self._runs[1][1] if len(self._runs) > 1 else self.total
            if end <= total:
                self._runs.popleft()
            count = min(end, total) - self._settled
            self._settled += count
            if batch is not None:
                batch.ledger.settle(batch, count, lost)
