"""Runs the turns that a node with the `lifecycle` feature sends (LIFECYCLE.md).

Everything here runs on the link's thread.
"""

from __future__ import annotations

import functools
import logging
from typing import TYPE_CHECKING, Any

from .. import clock, wire
from .delivery import Delivery
from .durable_turn import DurableTurn
from .executor import Executor
from .parts import INLINE_STATE_BYTES, Parts
from .reports import DONE, FAILED, INACTIVE, REFUSED, Reports
from .turn import Slot, Turn

if TYPE_CHECKING:
    from .worker_protocol import WorkerProtocol

LOG = logging.getLogger("shardbus")
_MAX_RELEASES = 1024  # in one envelope


def _completed(*arrays: list[Any]) -> bytes:
    return wire.envelope(wire.Kind.COMPLETED, *arrays)


class TurnDelivery(Delivery):
    def __init__(self, protocol: WorkerProtocol, executor: Executor) -> None:
        super().__init__(protocol, executor)
        session = protocol.session
        self._slots: dict[int, Slot] = {}
        self._invokes: dict[int, Turn] = {}  # until they are reported
        # Reports overtake messages that wait for credit: the node may be withholding it until a
        # mailbox drains. Only a state stays behind them, so that its next host cannot overtake.
        self._reports = Reports(self._send_reports)
        self._releases: list[tuple[int, int]] = []
        self._states = Reports(lambda done: session.answer_free(_completed(done), clock.now()),
                               self.post)
        self.parts = Parts(session)

    def flush(self) -> None:
        self._reports.flush()
        if self._releases:
            self._send_reports([])

    def _send_reports(self, entries: list[object]) -> None:
        releases, self._releases = self._releases, []
        self._session.send(_completed(entries, releases) if releases else _completed(entries))

    def released(self, turn: Turn, microseconds: int) -> None:
        if turn.holds_slot and turn.context.epoch == self._protocol.epoch:
            turn.holds_slot = False
            self._releases.append((turn.number, microseconds))
            if len(self._releases) >= _MAX_RELEASES:
                self.flush()
            if turn.slot.starting is turn:
                for waiting in filter(lambda one: one.concurrent, turn.slot.queue):
                    self.released(waiting, 0)

    def _release_if_held_up(self, turn: Turn) -> None:
        """An overtaker waits for the turn before it to start, which may need another pool."""
        queue, starting = turn.slot.queue, turn.slot.starting
        if turn.holds_slot and starting and turn is not starting and (
                not starting.holds_slot or starting.pool is not turn.pool
                or (len(queue) > 1 and not (queue[-2].holds_slot and queue[-2].pool is turn.pool))):
            self.released(turn, 0)

    def put(self, requests: list[tuple[Any, int]], first_arrival: int) -> None:
        """Takes turns with their sizes. One for an idle entity starts without being queued."""
        now, session = clock.now(), self._session
        unhindered = not (self._protocol.leaving or session.answers.full) and session.leased(now)
        for arrival, (request, size) in enumerate(requests, first_arrival):
            if self.parts.received:
                request = self.parts.complete(wire.TurnRequest(*request))
            slot = self._slots.get(request[1]) or self._new_slot(wire.TurnRequest(*request), size)
            if slot is None:
                continue
            form = DurableTurn if slot.activation.kind.durable else Turn
            turn = form(self, slot, request, size, arrival, now)
            if turn.is_invoke:
                self._invokes[turn.number] = turn
            elif turn.dormancy == wire.RESUME:
                slot.dormant = slot.failed = turn.context._interrupted = False
            self.busy[slot] = None
            if unhindered and not (slot.queue or slot.running or turn.context._interrupted):
                self._start(turn)
            else:
                slot.put(turn)
                if not slot.running or turn.concurrent or turn.context._interrupted:
                    self._advance(slot)
                    if turn.concurrent and slot.overtakers:
                        self._release_if_held_up(turn)
        if len(requests) > 1 and self._executor.pool.has_queue:
            self._protocol.worker.link.start_ticking()

    def finished(self, turn: Turn) -> None:
        """An invoke that has simply succeeded needs none of the checks of `_report`."""
        slot, context, session = turn.slot, turn.context, self._session
        if (turn.outcome or turn.calls or turn.refused_tells or turn.blocking is not None
                or context._interrupted or not turn.is_invoke or slot.starting is turn):
            super().finished(turn)
            return
        slot.running.remove(turn)
        self._add_report(turn, DONE, turn.close(DONE, session))
        if slot.running or context._interrupted or self._protocol.leaving:
            self._advance(slot)
        elif not slot.queue:
            del self.busy[slot]
        elif slot.overtakers or turn.ended >= slot.queue[0].earliest or session.answers.full:
            self._advance(slot)
        else:
            self._start(slot.queue.popleft())  # `admit` checks the lease and the deadline

    def _new_slot(self, request: wire.TurnRequest, size: int) -> Slot | None:
        if request.type not in self._protocol.classes:
            text = f"this worker does not host {request.type}"
            time = (0,) if self.has_slots and request.calls else ()
            self._reports.add((request.turn, INACTIVE, text.encode(), *time), len(text))
            if request.calls:
                self._protocol.credit.finished(size)
            return None
        activation = self._protocol.new_activation(request.type, request.id)
        activation.context._activation = request.activation
        slot = self._slots[request.activation] = Slot(request.activation, activation)
        return slot

    def abort(self, number: int, recall: bool) -> None:
        turn = self._invokes.get(number)
        if turn is None:
            return
        if not recall:
            turn.abort()
        elif not turn.started and (turn not in turn.slot.running or self._withdraw(turn)):
            turn.abort()
            self._advance(turn.slot)

    def cancel(self, cancel: wire.Cancel) -> None:
        slot = self._slots.get(cancel.activation)
        if slot is None:
            if cancel.discard:
                self._protocol.revoked.add(self._protocol.epoch, cancel.activation)
            return
        if not cancel.discard:
            self._interrupt(slot)
            return
        self._forget(slot)
        if not slot.dormant:  # otherwise it ended gracefully, so its kept ports still work
            self._discard(slot)
        if slot.running:
            if self._protocol.test_time is None:  # a test does that on purpose
                LOG.warning("the node discarded %s and its state while it was busy, because "
                            "it lost its lease or commit, or a handler outlasted handoff_timeout; "
                            "see the node's log", slot.activation)
            self.busy.pop(slot, None)  # it may never end, and nothing that it does counts
            self._protocol.idle()

    def drop(self, activations: list[int]) -> None:
        for number in activations:
            if (slot := self._slots.pop(number, None)) is not None:
                slot.activation.context._end_without_turn()

    @property
    def activations(self) -> int:
        return len(self._slots)

    def return_unstarted(self) -> None:
        for slot in list(self.busy):
            # The node may have no other host for the calls that it sends with a chain.
            if any(turn.may_return() or not turn.is_invoke
                   for turn in (*slot.running, *slot.queue)):
                self._interrupt(slot)

    def drop_all(self) -> None:
        for slot in self._slots.values():
            self._count_as_lost(slot)
            slot.activation.context._fail_late_asks()
        super().drop_all()

    def session_lost(self) -> None:
        self.drop_all()
        self._slots.clear()
        self._invokes.clear()
        self._reports.take()
        self._releases.clear()
        self._states.take()
        self.parts.clear()

    def _forget(self, slot: Slot) -> None:
        slot.activation.context._ended = True
        if self._slots.get(slot.number) is slot:
            del self._slots[slot.number]

    def _report(self, turn: Turn, outcome: int) -> None:
        session, slot, number = self._session, turn.slot, turn.number
        turn.holds_slot = False
        if turn.started and not turn.is_invoke:
            if turn.dormancy == wire.KEEP:
                slot.dormant = outcome == DONE if turn.reason is None else turn.data is not None
            elif turn.reason == "moved" and outcome == FAILED:
                self._count_as_lost(slot)
            if turn.reason is not None and not slot.dormant:
                self._forget(slot)
        if turn.context._discarded:
            self._protocol.answers_dropped(turn.held_answers)
        if turn.context.epoch != self._protocol.epoch:
            return
        if outcome == REFUSED and not session.has_calls:
            outcome = FAILED
        if turn.refused_tells and outcome in (DONE, REFUSED) and session.has_calls:
            for error in turn.refused_tells:
                session.answer(error, clock.now())
        data = turn.close(outcome, session)
        if turn.is_invoke:
            self._add_report(turn, outcome, data)
            return
        # The old node's FIN_ACK may itself be waiting for this shard to move.
        queues = turn.reason == "moved" and not session.outbox.holds_only_others(slot.number)
        reports = self._states if queues else self._reports
        if (queues and self._protocol.leaving and outcome == DONE and data is not None
                and not turn.durable):
            self._protocol.losses.add_if_unsent(slot)
        if data and len(data) > session.payload_limit and turn.durable:
            data = self.parts.send_excess(number, data)
        elif (turn.state_limit and outcome == DONE and data and len(data) > INLINE_STATE_BYTES
              and not turn.durable):
            sent = functools.partial(reports.add, (number, DONE, b""), 0)
            self.parts.send_state(number, data, sent)
            return
        reports.add((number, outcome, data), len(data) if data else 0)

    def _add_report(self, turn: Turn, outcome: int, data: bytes | None) -> None:
        """Of an invoke."""
        number, turn.holds_slot = turn.number, False
        if data and len(data) > self._session.payload_limit and turn.durable:
            self.flush()
            data = self.parts.send_excess(number, data)
        self._reports.add((number, outcome, data, int((turn.ended - turn.began) * 1e6))
                          if self.has_slots else (number, outcome, data), len(data) if data else 0)
        self._invokes.pop(number, None)
        self._protocol.credit.finished(turn.size)
