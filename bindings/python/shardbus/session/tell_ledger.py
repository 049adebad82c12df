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

from .. import clock, wire
from ..error_table import NotAuthorised, UnknownOutcome
from ..errors import ShardbusError

if TYPE_CHECKING:
    from ..call import Call

LOG = logging.getLogger("shardbus")

DENIAL_LOG_SECONDS = 10.0  # in which each reason is logged once
MAX_LOGGED_REASONS = 16
KEEP_WAITING = "flush again to keep waiting"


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


class TellsDenied(NotAuthorised, Undelivered):
    """Raised by `flush` if access rules or keys are a cause. `lost` includes the denied tells."""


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

    def __init__(self, wake: Callable[[], None], reported: int, denials: int) -> None:
        self.wake = wake
        self.reported = reported  # losses that earlier flushes have raised
        self.denials = denials  # likewise
        self.last: Batch | None = None  # None: nothing is left to wait for


class TellLedger:
    """Thread-safe. It never logs under its lock, because a log handler may tell."""

    def __init__(self) -> None:
        self.pending = 0
        self.confirmed = 0
        self._lost = self._raised = self._logged = 0  # running totals
        self._denied = self._denials_raised = self._denials_logged = 0
        self._denial = ""  # the last one's text
        self._logged_reasons: set[str] = set()
        self._log_again_at = 0.0
        self._blocked = ""  # why no node admits the client, while that is so
        self._lock = threading.RLock()  # a signal handler or a finalizer may tell
        self._batches: collections.OrderedDict[Batch, None] = collections.OrderedDict()
        self._current: Batch | None = None

    @property
    def lost(self) -> int:
        """Counts the tells that were ever given up."""
        return self._lost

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

    def deny(self, reason: str) -> None:
        """A node refused one tell. It does not say which, so its batch is settled as usual."""
        with self._lock:
            self._denied += 1
            self._denial = reason
            now = clock.now()
            if now >= self._log_again_at:
                self._log_again_at = now + DENIAL_LOG_SECONDS
                self._logged_reasons.clear()
            if reason in self._logged_reasons or len(self._logged_reasons) >= MAX_LOGGED_REASONS:
                return
            self._logged_reasons.add(reason)
        LOG.warning("a tell was denied: %s", NotAuthorised(reason))

    def set_blocked(self, reason: str) -> None:
        """While there is a `reason`, flushes do not wait."""
        with self._lock:
            self._blocked = reason
            for batch in list(self._batches) if reason else ():
                for flush in list(batch.flushes):
                    flush.wake()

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
            flush = Flush(wake, self._raised, self._denials_raised)
            self._current = None
            if self._batches:
                flush.last = next(reversed(self._batches))
                flush.last.flushes.add(flush)
            if not self._batches or self._blocked:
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
            denied, denial = self._denied - flush.denials, self._denial
            blocked = self._blocked if pending else ""
            self._raised, self._denials_raised = self._lost, self._denied
            self.cancel(flush)
        if not pending and not lost and not denied:
            return
        parts = [f"{pending} still pending ({blocked or KEEP_WAITING})"] if pending else []
        parts += [f"{lost} given up (repeat with operation ids)"] if lost else []
        parts += [f"{denied} denied ({denial})"] if denied else []
        kind = TellsDenied if denied or blocked else Undelivered
        error = kind(f"{_tells(pending + lost + denied)} not confirmed by a node: "
                     f"{', '.join(parts)}")
        error.pending, error.lost = pending, lost + denied
        error.may_have_happened = bool(pending or lost)
        raise error

    def abandon(self, occasion: str) -> None:
        """Gives up on all pending tells. Logs them, and the losses that no flush has raised."""
        with self._lock:
            batches = list(self._batches)
            count = self.pending + self._lost - max(self._raised, self._logged)
            denied = self._denied - max(self._denials_raised, self._denials_logged)
            self._denials_logged = self._denied
        if denied:
            LOG.warning("%s with %s denied: %s", occasion, _tells(denied), self._denial)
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

    def deny(self, error: wire.Reply) -> bool:
        """Takes an error without a correlation. False unless it denies an unconfirmed tell."""
        batch = self._runs[0][0] if self._runs else None
        if error.code != NotAuthorised.code or batch is None:
            return False
        batch.ledger.deny(error.text)
        return True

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
