"""A turn of a durable entity. Its output is held until its outcome is known (DURABLE.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import wire
from .call import Call
from .changes import Changes, Port, envelope_of
from .durable_context import DurableContext
from .error_table import HandlerFailed, InvalidArgument, NoReply, Rejected
from .replies import Answer
from .reports import DONE, FAILED, INACTIVE, REFUSED, Failure
from .session import Session
from .turn import Slot, Turn

if TYPE_CHECKING:
    from .turn_delivery import TurnDelivery


class DurableTurn(Turn):
    __slots__ = ("changes", "answers", "writes", "sealed", "failure", "declined", "_single")

    durable = True
    context: DurableContext

    def __init__(self, owner: TurnDelivery, slot: Slot, request: wire.TurnRequest, size: int,
                 arrival: int) -> None:
        super().__init__(owner, slot, request, size, arrival)
        calls = request.calls
        self.changes = Changes()
        self.answers: dict[Port, Answer | None] = {}  # to its own calls, once they have started
        self.writes = not calls or calls[0].method not in slot.activation.kind.read_only
        self.concurrent &= not self.writes
        self.sealed = False  # the entity's state is final for this job
        self.failure: Failure | None = None  # set although nothing may have been raised
        self.declined = False  # it was rejected or cancelled
        self._single = len(calls) == 1 and calls[0].method not in slot.activation.kind.batch_limits

    def admit(self) -> bool:
        if not super().admit():
            return False
        with self.context._lock:
            self.context._open[self] = None
            self.sealed = False
            for call in self.calls:
                if isinstance(call.correlation, list):
                    self.answers.setdefault((call.correlation[0], call.correlation[1]))
        return True

    def holds(self, call: Call, caller: object) -> bool:
        return self.context._hold_tell(call, caller)

    def stamp(self, call: Call, caller: object, waits: bool) -> Call:
        return super().stamp(self.context._fence(call, caller), caller, waits)

    def hold_answer(self, port: Port, answer: Answer) -> None:
        if port not in self.answers:
            if answer[0] == Rejected.code and not self.context._worker._session.has_calls:
                answer = (InvalidArgument.code, answer[1].partition(b"\0")[0])
            self.changes.reserve(len(answer[1]))
            self.changes.replies.append((*port, *answer))
        elif self.answers[port] is None:
            self.answers[port] = answer
            if answer[0] not in (0, NoReply.code):  # a dropped port is no decision to fail
                self.call_failed(answer)

    @property
    def held_answers(self) -> int:
        return sum(map(bool, self.answers.values())) + len(self.changes.replies)

    def call_failed(self, answer: Answer) -> None:
        if self._single:
            self.declined = answer[0] == Rejected.code
            self.spoil(answer[1].partition(b"\0")[0].decode(),
                       FAILED if answer[0] == HandlerFailed.code else REFUSED)

    def spoil(self, text: str, outcome: int = FAILED) -> None:
        if self.failure is None and not self.sealed:
            self.failure = Failure(outcome, text)

    def refuse(self, text: str) -> Failure | None:
        """Rolls the turn back. If it changed nothing, the object keeps its timers and ports.

        After a `Refusal`, programs for 0.2.0 expect a new object, with all attributes reset.
        """
        self.spoil(text, REFUSED)
        self.seal()
        failure = self.failure or Failure(REFUSED, text)
        if (failure.outcome != REFUSED or self.started or len(self.calls) > self._taken
                or (self.writes and not (self.declined and self._is_unchanged()))):
            return failure
        self.failure = failure
        return None

    def _is_unchanged(self) -> bool:
        return not self.changes.events and self.context._journal.matches_store()

    def seal(self) -> None:
        with self.context._emitting, self.context._lock:
            self.sealed = True
            if self.writes and self.failure is None:
                late, self.context._late = self.context._late, []
                for port, answer in late:
                    self.hold_answer(port, answer)

    def done(self, result: Failure | bytes | None) -> None:
        self.sealed = True
        if isinstance(result, Failure):
            self.calls = ()
            if self.writes:
                self.context._rolled_back = True
                self.slot.failed |= result.outcome in (FAILED, REFUSED)
        super().done(result)

    def close(self, outcome: int, session: Session) -> bytes | None:
        """Sends what must precede the report, and returns the report's data."""
        context, changes, data = self.context, self.changes, self.data
        with context._lock:
            if context._rolled_back:
                context._fail_kept_ports()
            if self.reason is not None:
                context._stopped = True
                context._fail_late_answers()
            context._open.pop(self, None)
        answers, self.answers, self.changes = self.answers, {}, Changes()  # tasks keep the turn
        if self.reason is not None or context._discarded:
            context._journal.release()
        if context._discarded:
            return data
        if outcome == DONE and self.failure is None:
            data = changes.encode(self.slot.activation.kind.durability.version)
            context._journal.revision += changes.erase
            context._interrupted |= changes.erase or changes.passivates
            for effect in changes.effects:
                session.send(effect)
        else:
            failed = (HandlerFailed.code, data or (self.failure.data if self.failure else b""))
            answers = {port: answer if answer and answer[0] else failed
                       for port, answer in answers.items() if outcome != INACTIVE}
            answers.update({(node, slot): failed for node, slot, _, _ in changes.replies})
        for port, answer in answers.items():
            if answer is not None:
                session.answer_now(envelope_of(port, answer))
        return data
