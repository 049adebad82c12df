"""A turn of a durable entity. Its output is held until its outcome is known (DURABLE.md)."""

from __future__ import annotations

import gc
import logging
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from .. import replies, wire
from ..call import Call
from ..error_table import HandlerFailed, InvalidArgument, NoReply, Rejected
from ..errors import Refusal
from ..replies import Answer
from ..session.session import Session
from . import audit
from .background import Work, drop_frames
from .changes import Changes, OlderOutput, Port
from .context import ReplyPort
from .durable_context import SAVE_METHOD, VIEW_METHOD, DurableContext
from .invocation import awaitable
from .reports import DONE, FAILED, INACTIVE, REFUSED, Failure
from .turn import Slot, Turn
from .turn_check import TurnCheck

if TYPE_CHECKING:
    from .delivery import Delivery

LOG = logging.getLogger("shardbus")

REINDEX_SAVES_STATE = True
_SMALL_STATE_BYTES = 256  # its baseline costs less than an event, so it always has one
_UNDONE = "background work made a change that cannot be stored, so the entity was rolled back"
_REPORTED = Changes()  # nothing is added to a turn that is no longer open


class DurableTurn(Turn):
    __slots__ = ("changes", "answers", "writes", "failure", "declined", "_single", "work",
                 "check", "_holders", "_carried", "saving", "_older", "_found")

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
        self.checked = not self.writes or self.subject.kind.has_events
        self.work: Work | None = None
        self.check: TurnCheck | None = None
        self.saving = False  # a read has begun to store the changes of background work
        self._holders = 0  # of the entity, before the handler
        self._carried: Changes | None = None  # of background work, which a rejected read commits
        self._older: OlderOutput | None = None
        self._found: bytes | None = None  # the state before the handler, if it may be unsaved

    @property
    def is_last(self) -> bool:
        return self.reason is not None or self.changes.erase or self.changes.passivates

    @property
    def may_wait(self) -> bool:
        """Whether it has a handler or hook to finish, which may be waiting for background work."""
        if self.sealed or self.method in (SAVE_METHOD, VIEW_METHOD):
            return False
        return self.reason is None or bool(self.subject.kind.on_deactivate)

    def own_work(self) -> Work:
        if self.work is None:
            self.work = Work(self.context._background)
            self.work.outlives = self.started
        return self.work

    def older_output(self) -> OlderOutput:
        late = self.context._late_tells
        self._older = self._older or OlderOutput(len(late.tells) if late else 0)
        return self._older

    def has_changed_nothing(self) -> bool:
        """So far. False if in doubt."""
        context, kind = self.context, self.subject.kind
        # Comparing a Map would disturb the record of what the handler has touched.
        if kind.state.has_maps or kind.state.save_may_wait(self.subject.entity):
            return False
        if kind.has_events:
            return not self.changes.events and context._baseline.is_intact()
        return context._journal.matches_store() or self._is_as_found()

    def _is_as_found(self) -> bool:
        return self._found is not None and self._found == self.context._baseline.image()

    def admit(self) -> bool:
        context = self.context
        if (context._exposed or context._rolled_back) and self in self._owner.unclaimed:
            with context._emitting:  # a late tell may be comparing the state
                self._prepare_for_background()
                if not Turn.admit(self):
                    return False
                context._open[self] = None
        elif Turn.admit(self):
            context._open[self] = None
        else:
            return False
        self.sealed = False
        if context._late_asks and self.may_wait:
            context._send_late_asks()
        if len(self.calls) > 1:  # a failure must answer those of later runs too
            self._expect_answers()
        return True

    def _prepare_for_background(self) -> None:
        context, kind = self.context, self.subject.kind
        runs_code = not context._interrupted if self.is_invoke else (
            kind.on_deactivate or context._awaits_save)
        if context._holders is None or self.slot.failed or not runs_code:
            return
        self._holders = context._holders.count()
        if kind.has_events and context._baseline.exact and not context._rolled_back:
            context._find_outside_change()
            self._start_check(context._baseline.known)
        elif (context._kept_ports or context._late) and self._may_be_refused():
            self._found = context._baseline.image()
        if context._rolled_back and self.is_invoke:
            # If each new object is spoiled before its first message, skipping would never end.
            if context._served and not self.started:
                context._request_replacement()
            else:
                self.failure = Failure(FAILED, _UNDONE)

    def _may_be_refused(self) -> bool:
        """For a write to a state. One with maps is too large to be packed just in case."""
        kind = self.subject.kind
        if self.checked or not self.is_invoke or self.method == SAVE_METHOD:
            return False
        return not kind.state.has_maps or kind.audit.expects_rejection(self.method)

    def _start_check(self, before: bytes | None) -> None:
        self.check = TurnCheck(self.context, self.subject.kind.audit, self.method, self.writes,
                               before)

    def begin(self) -> None:
        context, kind = self.context, self.subject.kind
        baseline, context._served = context._baseline, True
        if context._rolled_back:
            raise audit.UnstoredChange(_UNDONE)
        sampled = kind.audit.samples(self.method) or context._worker._protocol.test_time
        if sampled and self.check is None:
            with context._emitting:
                self._start_check(before := baseline.image())
                if kind.has_events:
                    baseline.known = before
        elif self.writes and baseline.known is None and (
                baseline.size <= _SMALL_STATE_BYTES or kind.audit.expects_rejection(self.method)
                or context._kept_ports):
            baseline.take()

    def _end_check(self) -> TurnCheck | None:
        check, self.check = self.check, None
        if check is not None and not self.changes.erase:
            with self.context._emitting:
                check.compare()
        return check

    def look_for_background(self) -> None:
        """Notes whether the entity can change before its next turn, and from what."""
        context = self.context
        if context._background.running:
            context._exposed = True
        elif context._holders is not None and len(context._open) == 1:  # other reads hold it too
            context._exposed = context._holders.count() > 0
        journal, baseline = context._journal, context._baseline
        if context._exposed and baseline.known is None and not (
                baseline.exact is False if journal.has_events else journal.has_saved):
            with context._emitting:
                baseline.take()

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
        if not waits:
            self.context._has_loose_output = True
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

    def refuse(self, text: str, error: BaseException | None = None) -> Failure | None:
        """Rolls the turn back. If it left nothing behind, the object keeps its timers and ports."""
        self.spoil(text, REFUSED)
        self.seal()
        self.own_work().abandoned = True
        failure = self.failure or Failure(REFUSED, text)
        if failure.outcome != REFUSED or self.started or len(self.calls) > len(self.taken):
            return failure
        drop_frames(error)
        drop_frames(self.awaited)
        if not self.writes:
            self._refuse_read(error)
        elif not self._may_keep_object(error):
            return failure
        elif (older := self._older) is not None:
            with self.context._lock:
                self.changes.replies = [one for one in self.changes.replies
                                        if one[:2] not in older.answers]
                self.context._save_later(older)
        self.failure, self._older = failure, None
        return None

    def _may_keep_object(self, error: BaseException | None) -> bool:
        context, kind = self.context, self.subject.kind
        # After a `Refusal`, programs expect all attributes to be reset, unless that is too slow.
        if not (self.declined or kind.state.has_maps) or self.changes.events:
            return False
        if context._drafted and self.refused_tells:  # the node would take `done` for a first write
            return False
        kind.audit.note_rejection(self.method)
        # In this order, since work that ends in between may have changed the state.
        if self._leaves_work(error):
            return False
        if context._baseline.is_intact() if kind.has_events else context._journal.matches_store():
            return True
        if context._journal.has_saved and self._is_as_found():
            context._baseline.known = None  # the change is a callback's, and has yet to be saved
            return True
        if kind.has_events and (place := context._baseline.change_since(context._baseline.known)):
            kind.audit.log(audit.OUTSIDE_APPLY, self.method, place)
        return False

    def _refuse_read(self, error: BaseException | None) -> None:
        context = self.context
        if self._leaves_work(error) or self._read_has_changed():
            self._spoil_object()
        elif context._exposed and not self.subject.kind.is_async("save") and self._begin_saving():
            dropped, self.changes = self.changes, Changes()
            try:
                self._save_state()
                self._carried = self.changes
            except Exception:
                LOG.exception("%s: %s", self.subject, _UNDONE)
                context._rolled_back = True
            self.changes = dropped

    def _spoil_object(self) -> None:
        """Its next turn has it replaced. Reads that have begun compare it with a baseline."""
        if len(self.context._open) > 1:
            self.look_for_background()
        self.context._rolled_back = True

    def _read_has_changed(self) -> bool:
        check = self._end_check()
        return check is not None and bool(check.changed or check.problem)

    def _leaves_work(self, error: BaseException | None) -> bool:
        holders = self.context._holders
        if self.own_work().runs:
            return True
        harmless = error or (self.port and self.port._refusal)
        if not holders or len(self.context._open) > 1 or holders.count(harmless) <= self._holders:
            return False
        gc.collect(1)  # an exception that the handler caught may have left its frames in a cycle
        return holders.count(harmless) > self._holders

    def seal(self) -> None:
        context = self.context
        if not context._has_output:
            self.sealed = True
            # Whoever adds to a turn sets that flag before it looks at `sealed`.
            if not context._has_output:
                return
        with context._emitting, context._lock:
            self.sealed = True
            if self.writes and self.failure is None:
                late, context._late = context._late, []
                for port, answer in late:
                    self.hold_answer(port, answer)
                context._hand_over_tells(self.changes)
                if None in context._late_asks:
                    context._late_asks[self] = context._late_asks.pop(None)

    def refused_by(self, error: BaseException) -> Failure | None:
        self.declined = not isinstance(error, (Refusal, TypeError))  # or wrong arguments
        return self.refuse(str(error), error)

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
        if self.checked:
            return self._save_checked()
        context = self.context
        holders = context._holders  # asked before the save, since a thread may end during it
        context._exposed = bool(context._background.running or (holders and holders.count()))
        if self.changes.erase or not (REINDEX_SAVES_STATE or self.method != VIEW_METHOD):
            return self._save_view()
        return self._save_state()

    def _save_checked(self) -> Any:
        """Ends a read, or a turn of a type with events."""
        context, changes = self.context, self.changes
        journal, was_exposed = context._journal, context._exposed
        self.look_for_background()
        if self.check is not None and (check := self._end_check()):
            if check.problem:
                context._rolled_back = True
                raise audit.UnstoredChange(check.problem)
            if check.changed and journal.has_events:  # it has been reported, and stays
                context._baseline.take()
        if not self.writes:
            if context._rolled_back and not context._baseline.is_intact():
                raise audit.UnstoredChange(_UNDONE)
            return self._save_state() if was_exposed and self._begin_saving() else None
        if changes.erase or not (REINDEX_SAVES_STATE or self.method != VIEW_METHOD):
            return self._save_view()
        # A snapshot must follow the last event of its turn, which may run several times.
        if changes.state or journal.needs_state():
            return self._save_state()
        if journal.initial is not None and changes.events:
            return self._save_start()
        return self._save_view()

    def _begin_saving(self) -> bool:
        """Whether a read may show an unsaved change. An untouched initial state is not one."""
        context, baseline = self.context, self.context._baseline
        if not (context._journal.has_events or context._rolled_back):
            with context._emitting:
                self.saving = (context._journal.has_saved if baseline.known is None
                               else not baseline.is_intact())
        return self.saving

    def _save_state(self) -> Any:
        kind, context = self.subject.kind, self.context
        if context._baseline.known is None and context._journal.save_flat(self.changes):
            return self._save_view() if kind.has_view else None
        state = kind.state.save(self.subject.entity)
        if awaitable(state):
            return self._save_awaited(state)
        self._store(state)
        return self._save_view() if kind.has_view else None

    async def _save_awaited(self, state: Any) -> None:
        self._store(await self.result_of(state))
        self._save_view()

    def _store(self, state: object) -> None:
        journal, baseline = self.context._journal, self.context._baseline
        if not journal.has_events:
            # If no two saves are equal, a watched read would otherwise store one without end.
            unsteady = baseline.exact is False and self.context._exposed
            baseline.known = baseline.image() if unsteady else None
        journal.save(state, self.changes)
        if journal.has_events and self.context._exposed and baseline.change_since(baseline.known):
            self.changes.state = None  # a thread has been at work since the turn's last check

    async def _save_start(self) -> None:
        try:
            self._store(await self.result_of(self.subject.kind.state.save(self.subject.entity)))
        except Exception as error:  # the events are valid without it
            LOG.debug("%s: its first snapshot was left out: %r", self.subject, error)
        self.context._journal.initial = None
        self._save_view()

    def _save_view(self) -> None:
        changes = self.changes
        if not self.subject.kind.has_view or changes.erase or not (
                changes.state or changes.events or self.method == VIEW_METHOD):
            return
        try:
            view = self.subject.kind.pack(self.subject.entity.view())
        except Exception as error:  # a Rejected would keep an object whose state counts as saved
            raise RuntimeError(f"view() failed: {replies.describe(error)}") from error
        changes.reserve(len(view) - len(changes.view or b""))
        changes.view = view

    def _note(self, failure: Failure) -> None:
        super()._note(failure)
        self.calls = ()
        work = self.own_work()
        work.abandoned = True
        if self.writes:
            self.context._rolled_back = True
            self.slot.failed |= failure.outcome in (FAILED, REFUSED)
        elif work.runs or self.saving or self._read_has_changed():
            self._spoil_object()

    def close(self, outcome: int, session: Session) -> bytes | None:
        context, data = self.context, self._close(outcome, session)
        self._older = self._found = None  # tasks may keep the turn for long
        if ((context._exposed or context._has_loose_output or context._kept_ports is not None)
                and not (context._kept or context._ended)):
            context._ask_to_be_kept()
        return data

    def _close(self, outcome: int, session: Session) -> bytes | None:
        context, changes = self.context, self.changes
        if (outcome or self.failure or self.work or self.answers or self.reason or context._drafted
                or context._has_output or context._rolled_back or context._discarded):
            return self._close_with_output(outcome, session)
        del context._open[self]
        if context._has_output:  # as in `seal`
            return self._close_with_output(outcome, session)
        self.changes, self.check = _REPORTED, None
        if self.reply is not None and session.state == "open":
            session.outbox.send_now(session.outbox.pack(self.reply))
        return changes.encode(self.subject.kind.version)

    def _close_with_output(self, outcome: int, session: Session) -> bytes | None:
        context, changes, data = self.context, self.changes, self.data
        with context._lock:
            if context._rolled_back:
                context._fail_kept_ports()
            if self.reason is not None:
                context._stopped = True
                context._fail_late_answers()
            if context._late_asks:
                if not context._rolled_back:
                    context._send_late_asks(self)
                if context._rolled_back or context._stopped:
                    context._fail_late_asks()
            context._open.pop(self, None)
        self.check = None
        answers, self.changes = self.answers, _REPORTED  # tasks may keep the turn for long
        if self.reason is not None or context._discarded:
            context._journal.release()
            context._holders = context._baseline.known = None
        if self.work is not None:
            self.work.outlives = True
        if context._discarded:
            return data
        if outcome == DONE and self.failure is None:
            if self.reason is None or not context._rolled_back:
                data = changes.encode(self.subject.kind.version)
            if context._drafted and self.writes and self.is_invoke and self.method != SAVE_METHOD:
                context._drafted = False
            if changes.erase or changes.passivates:
                context._journal.revision += changes.erase
                context._interrupted = True
            for effect in changes.effects:
                context._worker._protocol.turns.flush()  # or it would pass for an earlier turn's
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
            if self._carried is not None:
                data, self._carried = self._carried.encode(self.subject.kind.version), None
        if answers:
            self.answers = {}
            for port, answer in answers.items():
                if answer is not None and session.state == "open":
                    session.outbox.send_now(replies.encode_answer(port, answer))
        return data
