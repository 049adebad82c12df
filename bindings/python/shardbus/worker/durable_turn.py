"""A turn of a durable entity. Its output is held until its outcome is known (DURABLE.md)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from .. import replies, wire
from ..call import Call
from ..error_table import HandlerFailed, InvalidArgument, NoReply, Rejected
from ..errors import Refusal
from ..replies import Answer
from ..session.session import Session
from ..values.packing import pack
from .changes import Changes, Port
from .context import ReplyPort
from .durable_context import VIEW_METHOD, DurableContext
from .invocation import awaitable
from .reports import DONE, FAILED, INACTIVE, REFUSED, Failure
from .turn import Slot, Turn

if TYPE_CHECKING:
    from .delivery import Delivery

REINDEX_SAVES_STATE = True
_REPORTED = Changes()  # nothing is added to a turn that is no longer open


class DurableTurn(Turn):
    __slots__ = ("changes", "answers", "writes", "failure", "declined", "_single")

    durable = True
    context: DurableContext

    def __init__(self, owner: Delivery, slot: Slot, request: tuple[Any, ...], size: int,
                 arrival: int, now: float) -> None:
        Turn.__init__(self, owner, slot, request, size, arrival, now)
        self.changes = Changes()
        self.answers: dict[Port, Answer | None] = {}  # to its own calls, once they have ports
        self.writes = self.method not in self.subject.kind.read_only
        self.concurrent = self.concurrent and not self.writes
        self.failure: Failure | None = None  # set although nothing may have been raised
        self.declined = False  # it was rejected or cancelled
        self._single = self.is_invoke and self.taken is not None

    def admit(self) -> bool:
        if not Turn.admit(self):
            return False
        self.sealed = False
        self.context._open[self] = None
        if len(self.calls) > 1:  # a failure must answer those of later runs too
            self._expect_answers()
        return True

    def open_ports(self) -> Sequence[ReplyPort]:
        self._expect_answers()
        return super().open_ports()

    def _expect_answers(self) -> None:
        with self.context._lock:
            for call in self.calls:
                if type(port := call[wire.PORT]) is list:
                    self.answers.setdefault((port[0], port[1]))

    def holds(self, call: Call, caller: object) -> bool:
        return self.context._hold_tell(call, caller)

    def stamp(self, call: Call, caller: object, waits: bool) -> Call:
        return super().stamp(self.context._fence(call, caller), caller, waits)

    def hold_answer(self, port: Port, answer: Answer) -> None:
        if port not in self.answers:
            if answer[0] == Rejected.code and not self.context._worker._session.has_calls:
                answer = (InvalidArgument.code, answer[1].partition(b"\0")[0])
            self.changes.add("replies", (*port, *answer), len(answer[1]))
        elif self.answers[port] is None:
            self.answers[port] = answer
            if answer[0] not in (0, NoReply.code):  # a dropped port is no decision to fail
                self.call_failed(answer)

    @property
    def held_answers(self) -> int:
        return sum(map(bool, (self.reply, *self.answers.values()))) + len(self.changes.replies)

    def call_failed(self, answer: Answer) -> None:
        if self._single and self.method not in self.subject.kind.batch_limits:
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
        if (failure.outcome != REFUSED or self.started or len(self.calls) > len(self.taken)
                or (self.writes and not (self.declined and self._is_unchanged()))):
            return failure
        self.failure = failure
        return None

    def _is_unchanged(self) -> bool:
        return not self.changes.events and self.context._journal.matches_store()

    def seal(self) -> None:
        with self.context._emitting, self.context._lock:
            self.sealed = True
            if self.context._late and self.writes and self.failure is None:
                late, self.context._late = self.context._late, []
                for port, answer in late:
                    self.hold_answer(port, answer)

    def refused_by(self, error: BaseException) -> Failure | None:
        self.declined = not isinstance(error, (Refusal, TypeError))  # or wrong arguments
        return self.refuse(str(error))

    def guarded_state(self) -> bytes | None:
        if self.writes or self.context._worker._protocol.test_time is None:
            return None
        kind, entity = self.subject.kind, self.subject.entity
        if kind.is_async("save"):
            return None
        try:
            return kind.state.codec(entity).pack(kind.state.save(entity))
        except Exception:  # it has no `save`, or cannot be saved yet
            return b""

    def save(self) -> Any:
        """Returns None, a Failure or an awaitable.

        It runs where the handler ended, since a change of thread costs more than most handlers.
        """
        port = self.port
        if port is not None and port._refusal is not None:  # a tell has no answer that shows it
            self.call_failed(replies.answer_of(port._refusal))
        elif port is not None and port.valid:
            self.context._keep(port)
        self.seal()
        if self.failure is not None:
            if self.is_invoke or self.reason is not None:
                return self.refuse(self.failure.text)
            raise RuntimeError(self.failure.text)  # which discards the new object
        journal, changes = self.context._journal, self.changes
        # A snapshot must follow the last event of its turn, which may run several times.
        if (self.writes and not changes.erase and (changes.state or journal.needs_state())
                and (REINDEX_SAVES_STATE or self.method != VIEW_METHOD)):
            state = self.subject.kind.state.save(self.subject.entity)
            if awaitable(state):
                return self._save_awaited(state)
            journal.save(state, changes)
        if self.subject.kind.has_view:
            self._save_view()
        return None

    async def _save_awaited(self, state: Any) -> None:
        self.context._journal.save(await self.result_of(state), self.changes)
        if self.subject.kind.has_view:
            self._save_view()

    def _save_view(self) -> None:
        changes = self.changes
        if changes.erase or not (changes.state or changes.events or self.method == VIEW_METHOD):
            return
        try:
            view = pack(self.subject.entity.view())
        except Exception as error:  # a Rejected would keep an object whose state counts as saved
            raise RuntimeError(f"view() failed: {replies.describe(error)}") from error
        changes.reserve(len(view) - len(changes.view or b""))
        changes.view = view

    def _note(self, failure: Failure) -> None:
        super()._note(failure)
        self.calls = ()
        if self.writes:
            self.context._rolled_back = True
            self.slot.failed |= failure.outcome in (FAILED, REFUSED)

    def close(self, outcome: int, session: Session) -> bytes | None:
        context, changes, data = self.context, self.changes, self.data
        with context._lock:
            if context._rolled_back:
                context._fail_kept_ports()
            if self.reason is not None:
                context._stopped = True
                context._fail_late_answers()
            context._open.pop(self, None)
        answers, self.changes = self.answers, _REPORTED  # tasks may keep the turn for long
        if self.reason is not None or context._discarded:
            context._journal.release()
        if context._discarded:
            return data
        if outcome == DONE and self.failure is None:
            data = changes.encode(self.subject.kind.version)
            if changes.erase or changes.passivates:
                context._journal.revision += changes.erase
                context._interrupted = True
            for effect in changes.effects:
                session.send(effect)
            if self.reply is not None and session.state == "open":
                session.outbox.send_now(session.outbox.pack(self.reply))
        else:
            if self.reply is not None:
                answers.setdefault(tuple(self.reply[2]))
            failed = (HandlerFailed.code, data or (self.failure.data if self.failure else b""))
            answers = {port: answer if answer and answer[0] else failed
                       for port, answer in answers.items() if outcome != INACTIVE}
            answers.update({(node, slot): failed for node, slot, _, _ in changes.replies})
        if answers:
            self.answers = {}
            for port, answer in answers.items():
                if answer is not None and session.state == "open":
                    session.outbox.send_now(replies.encode_answer(port, answer))
        return data
