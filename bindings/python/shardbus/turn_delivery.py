"""Runs the turns that a node with the `lifecycle` feature sends (LIFECYCLE.md).

Everything here runs on the link's thread, except `may_start`.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from typing import TYPE_CHECKING, cast

from . import clock, wire
from .activation import Activation
from .durable_turn import DurableTurn
from .executor import Executor
from .parts import INLINE_STATE_BYTES, Parts
from .reports import DONE, FAILED, INACTIVE, REFUSED, SKIPPED, Reports
from .turn import Slot, Turn

if TYPE_CHECKING:
    from .worker_protocol import WorkerProtocol

LOG = logging.getLogger("shardbus")


class TurnDelivery:
    def __init__(self, protocol: WorkerProtocol, executor: Executor) -> None:
        self._protocol = protocol
        self._session = session = protocol.session
        self._executor = executor
        self.post = protocol.worker.link.call
        self._slots: dict[int, Slot] = {}
        self._invokes: dict[int, Turn] = {}  # until they are reported
        self.busy: dict[Slot, None] = {}
        self._stalled: dict[Slot, None] = {}  # waiting for the lease, or for room for replies
        # Reports overtake messages that wait for credit: the node may be withholding it until a
        # mailbox drains. Only a state stays behind them, so that its next host cannot overtake.
        self._reports = Reports(session.send, self.post)
        self._states = Reports(lambda data: session.answer_free(data, clock.now()), self.post)
        self.flush = self._reports.flush
        self.parts = Parts(session)

    # --- from the protocol ---

    def put(self, request: wire.TurnRequest, size: int, arrival: int) -> None:
        if self.parts.received:
            request = self.parts.complete(request)
        slot = self._slots.get(request.activation)
        if slot is None:
            if request.type not in self._protocol.classes:
                text = f"this worker does not host {request.type}"
                self._reports.add(request.turn, INACTIVE, text.encode())
                if request.calls:
                    self._protocol.credit.finished(size)
                return
            activation = self._protocol.new_activation(request.type, request.id)
            activation.context._activation = request.activation
            slot = self._slots[request.activation] = Slot(request.activation, activation)
        if request.dormancy == wire.RESUME:
            slot.dormant = slot.failed = slot.activation.context._interrupted = False
        form = DurableTurn if slot.activation.kind.durable else Turn
        turn = form(self, slot, request, size, arrival)
        if turn.is_invoke:
            self._invokes[turn.number] = turn
        slot.put(turn)
        self.busy[slot] = None
        self._advance(slot)

    def abort(self, number: int) -> None:
        if number in self._invokes:
            self._invokes[number].abort()

    def cancel(self, cancel: wire.Cancel) -> None:
        slot = self._slots.get(cancel.activation)
        if slot is None:
            return
        if cancel.discard and slot.dormant:  # it ended gracefully, so its kept ports still work
            self._forget(slot)
            return
        if cancel.discard:
            self._discard(slot)
            self._forget(slot)
        self._interrupt(slot)
        if cancel.discard and slot.running:
            LOG.warning("the node discarded %s and its state while it was busy; finish handlers "
                        "within the node's handoff_timeout", slot.activation)

    def resume(self) -> None:
        stalled, self._stalled = self._stalled, {}
        for slot in stalled:
            self._advance(slot)

    def unfinished(self) -> Iterator[int]:
        return (turn.arrival for slot in self.busy for turn in (*slot.running, *slot.queue)
                if turn.is_invoke)

    def busy_activations(self) -> Iterator[Activation]:
        return (slot.activation for slot in self.busy)

    def return_unstarted(self) -> None:
        for slot in list(self.busy):
            self._interrupt(slot)

    def drop_all(self) -> None:
        """Discards all work that has not started. Running handlers finish."""
        self._slots.clear()
        for slot in list(self.busy):
            self._discard(slot)
            self._interrupt(slot)

    def session_lost(self) -> None:
        self.drop_all()
        self._invokes.clear()
        self._reports.clear()
        self._states.clear()
        self.parts.clear()

    # --- from turns ---

    def may_start(self, turn: Turn, now: float) -> bool:
        # Tells go on: the node may be withholding credit until they are handled.
        if not self._session.answers.has_room() and any(
                call.correlation is not None for call in turn.calls):
            return False
        return self._session.leased(now) or turn.reason == "moved"

    def not_admitted(self, turn: Turn) -> None:
        if turn in turn.slot.running:
            turn.slot.stop_running(turn)
            turn.slot.put_back(turn)
            self._advance(turn.slot)

    def handler_started(self, turn: Turn) -> None:
        if turn.slot.starting is turn:
            turn.slot.starting = None
            self._advance(turn.slot)

    def job_finished(self, turn: Turn) -> None:
        slot = turn.slot
        slot.stop_running(turn)
        if turn.calls:
            turn.claim.release()
            slot.put_back(turn)
        else:
            self._report(turn, turn.outcome)
        if slot.failed and turn.outcome in (FAILED, REFUSED):
            turn.context._interrupted = True  # only now: the failure precedes the skipped turns
        if turn.dormancy == wire.KEEP:
            slot.dormant = turn.outcome == DONE if turn.reason is None else turn.data is not None
        if turn.reason is not None and not slot.dormant:
            self._forget(slot)
        self._advance(slot)

    # --- internals ---

    def _forget(self, slot: Slot) -> None:
        slot.activation.context._ended = True
        if self._slots.get(slot.number) is slot:
            del self._slots[slot.number]

    def _discard(self, slot: Slot) -> None:
        slot.activation.context._discarded = True
        for turn in slot.running:
            if turn.signal is not None:
                turn.signal.set()
            if turn.reason is not None and isinstance(thread := turn.runner, int):
                self._executor.cover_for(thread)  # the hook may never end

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
            elif self.may_start(turn, now):
                self._start(turn, now)
            elif not self._report_if_expired(turn, now):
                slot.put_back(turn)
                self._stalled[slot] = None
                return
        if not slot.running:
            self.busy.pop(slot, None)
            if not self.busy:
                self._protocol.idle()

    def _report_if_expired(self, turn: Turn, now: float) -> bool:
        turn.drop_expired(now)
        expired = turn.is_invoke and not turn.calls
        if expired:
            self._report(turn, turn.outcome)
        return expired

    def _start(self, turn: Turn, now: float) -> None:
        if self._report_if_expired(turn, now):
            return
        turn.slot.running.add(turn)
        turn.slot.starting = turn
        turn.entry = self._executor.run(turn.next_job(now), turn)

    def _skip_unstarted(self, slot: Slot) -> None:
        turn = slot.starting
        if turn is not None and turn.must_skip() and turn.claim.acquire(False):
            if turn.entry is not None:
                self._executor.withdraw(turn.entry)
            slot.stop_running(turn)
            slot.put_back(turn)
        for turn in slot.take_all():
            if turn.must_skip():
                self._report(turn, turn.outcome if turn.started else SKIPPED)
            else:
                slot.put(turn)

    def _report(self, turn: Turn, outcome: int) -> None:
        if turn.durable and turn.context._discarded:
            self._protocol.answers_dropped(cast(DurableTurn, turn).held_answers)
        if turn.context.epoch != self._protocol.epoch:
            return
        reports = self._states if turn.reason == "moved" else self._reports
        data = turn.data
        self._invokes.pop(turn.number, None)
        if outcome == REFUSED and not self._session.has_calls:
            outcome = FAILED
        if turn.refused_tells and outcome in (DONE, REFUSED) and self._session.has_calls:
            for error in turn.refused_tells:
                self._session.answer(error, clock.now())
        if turn.durable:
            data = cast(DurableTurn, turn).close(outcome, self._session)
            data = data and self.parts.send_excess(turn.number, data)
        elif turn.state_limit and outcome == DONE and data and len(data) > INLINE_STATE_BYTES:
            number = turn.number
            self.parts.send_state(number, data, lambda: reports.add(number, DONE, b""))
            return
        reports.add(turn.number, outcome, data)
        if turn.is_invoke:
            self._protocol.credit.finished(turn.size)
