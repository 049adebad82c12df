"""Decides when each turn starts. All of it runs on the link's thread, except `may_start`."""

from __future__ import annotations

import abc
from collections.abc import Iterator
from typing import TYPE_CHECKING

from .. import clock, wire
from .executor import Executor
from .reports import FAILED, REFUSED, SKIPPED
from .turn import Slot, Turn

if TYPE_CHECKING:
    from .worker_protocol import WorkerProtocol


class Delivery(abc.ABC):
    """Starts an entity's turns in order and only within the lease, and reports each one once."""

    def __init__(self, protocol: WorkerProtocol, executor: Executor) -> None:
        self._protocol = protocol
        self._session = protocol.session
        self._executor = executor
        self.post = protocol.worker.link.call
        self.calls = protocol.worker.link.calls  # like `post`, for a caller that wakes the link
        self.has_slots = False  # the session has that feature
        self.busy: dict[Slot, None] = {}  # those that a stopping worker waits for
        self.stalled: dict[Slot, None] = {}  # waiting for the lease, or for room for replies
        # Starting a turn and withdrawing it compete for its entry, since `pop` is atomic.
        self.unclaimed: dict[Turn, bool] = {}

    @abc.abstractmethod
    def _report(self, turn: Turn, outcome: int) -> None: ...

    # --- from the protocol ---

    def resume(self) -> None:
        stalled, self.stalled = self.stalled, {}
        for slot in stalled:
            self._advance(slot)

    def unfinished(self) -> Iterator[int]:
        return (turn.arrival for slot in self.busy for turn in slot.invokes())

    def drop_all(self) -> None:
        """Discards all work that has not started. Running handlers finish."""
        for slot in list(self.busy):
            self._discard(slot)

    # --- from turns ---

    def may_start(self, turn: Turn, now: float) -> bool:
        # Tells go on: the node may be withholding credit until they are handled.
        if self._session.answers.full and any(call[wire.PORT] is not None for call in turn.calls):
            return False
        return now < self._session.lease_until or turn.reason == "moved"

    def not_admitted(self, turn: Turn) -> None:
        if self._withdraw(turn):
            self._advance(turn.slot)

    def released(self, turn: Turn, microseconds: int) -> None:  # noqa: B027
        """Only turns of a session that `has_slots` hold one."""

    def let_overtake(self, slot: Slot) -> None:
        self._advance(slot)

    def finished(self, turn: Turn) -> None:
        if turn.blocking is not None and self._waits_for_work(turn):
            return
        slot = turn.slot
        slot.stop_running(turn)
        if turn.calls:
            slot.put_back(turn)
        else:
            self._report(turn, turn.outcome)
        if slot.failed and turn.outcome in (FAILED, REFUSED):
            turn.context._interrupted = True  # only now: the failure precedes the skipped turns
        self._advance(slot)

    # --- internals ---

    def _waits_for_work(self, turn: Turn) -> bool:
        """A thread cannot be stopped, so `max_concurrency` must go on counting the turn."""
        work = turn.given_up_work()
        if work is None:
            turn.ended = clock.now()
            return False
        turn.release()
        if not turn.durable:
            turn.close(turn.outcome, self._session)
            turn.reply = None
        work.add_done_callback(lambda _: self.post(turn))
        return True

    def _count_as_lost(self, slot: Slot) -> None:
        if self._protocol.leaving and not slot.activation.context._discarded:
            begun = [turn for turn in slot.running if turn not in self.unclaimed]
            self._protocol.losses.add(slot, begun)

    def _discard(self, slot: Slot) -> None:
        if slot.running:
            self._count_as_lost(slot)
        slot.activation.context._discarded = True
        slot.activation.context._fail_late_asks()
        for turn in slot.running:
            if turn.signal is not None:
                turn.signal.set()
            # A hook may never end, and neither may a handler that a test has crashed.
            given_up = turn.reason is not None or self._protocol.test_time is not None
            if given_up and isinstance(thread := turn.runner, int):
                self._executor.pool.cover_for(thread)
                turn.release()
        self._interrupt(slot)

    def _interrupt(self, slot: Slot) -> None:
        slot.activation.context._interrupted = True
        self._advance(slot)

    def _advance(self, slot: Slot) -> None:
        context = slot.activation.context
        if context._interrupted:
            self._skip_unstarted(slot)
        while slot.queue and (turn := slot.take()) is not None:
            now = clock.now()
            if turn.arrival > self._protocol.finish_up_to and turn.may_return():
                slot.put_back(turn)
                context._interrupted = True
                self._skip_unstarted(slot)
            elif now >= turn.earliest and not turn.drop_expired(now):
                self._report(turn, turn.outcome)
            elif self.may_start(turn, now):
                self._start(turn)
            else:
                slot.put_back(turn)
                self.stalled[slot] = None
                if self._session.answers.full:  # tells can run in its place
                    turn.release()
                return
        if not slot.running:
            self.busy.pop(slot, None)
            if not self.busy:
                self._protocol.idle()

    def _start(self, turn: Turn) -> None:
        turn.slot.running.add(turn)
        turn.slot.starting = turn
        self.unclaimed[turn] = True
        subject = turn.subject
        place = turn.place = subject.kind.places.get(turn.method)
        if place is None or subject.entity is None or subject.pinned or turn.taken is None:
            turn.plan()
            self._executor.release_if_elsewhere(turn)
        self._executor.run(turn)

    def _withdraw(self, turn: Turn) -> bool:
        """Moves a turn from the executor back to its queue, unless it has begun."""
        if not self.unclaimed.pop(turn, False):
            return False
        self._executor.pool.discard(turn)
        turn.slot.stop_running(turn)
        turn.slot.put_back(turn)
        return True

    def _skip_unstarted(self, slot: Slot) -> None:
        if (starting := slot.starting) is not None and starting.must_skip():
            self._withdraw(starting)
        for turn in slot.take_all():
            if turn.must_skip():
                self._report(turn, turn.outcome if turn.started else SKIPPED)
            else:
                slot.put(turn)
