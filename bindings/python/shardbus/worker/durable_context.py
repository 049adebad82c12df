"""The context of a durable entity. It assigns everything that the entity does to a turn."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import weakref
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, cast

from .. import checks, replies, wire
from ..call import Call, Origin
from ..client.client import Caller
from ..client.entity import EntityId
from ..concurrency.scope import SCOPE, Scope
from ..error_table import HandlerFailed, Overloaded, Rejected, StaleOwner, TooLarge, UnknownOutcome
from ..replies import Answer
from . import audit
from .background import Background, Holders, Work
from .changes import Changes, OlderOutput, Port
from .context import _PASSIVATE, TIMER_NAME_BYTES, Context, ReplyPort
from .late_asks import LateAsks

if TYPE_CHECKING:
    from .baseline import Baseline
    from .durable_turn import DurableTurn
    from .journal import Journal
    from .worker import Worker

_ROLLED_BACK = "the entity was rolled back before it replied"
_STOPPED = (UnknownOutcome.code,
            b"the entity stopped before its state could be saved; raise its type's port_wait, "
            b"or the deadline of the stop")
_SAVE = 3  # the effect that asks for this method
_KEEP = 4  # the effect that asks for a deactivation instead of a drop
_MAX_LATE_TELLS = 65_536
SAVE_METHOD = "$save"
VIEW_METHOD = "$view"


class DurableContext(Context):
    _journal: Journal  # exists before the entity does
    _baseline: Baseline

    def __init__(self, worker: Worker, type_name: str, entity_id: bytes, epoch: int) -> None:
        super().__init__(worker, type_name, entity_id, epoch)
        # Never held while the entity's code runs. Reentrant, since a collected port answers.
        self._lock = threading.RLock()
        self._emitting = threading.RLock()  # threads must apply events in their stored order
        self._open: dict[DurableTurn, None] = {}  # started and not reported; only reads overlap
        self._rolled_back = False
        self._stopped = False
        self._late: list[tuple[Port, Answer]] = []  # wait for the next `save`; one per open ask
        self._kept_ports: weakref.WeakSet[ReplyPort] | None = None
        self._late_tells: Changes | None = None  # once one has waited, all do, to keep their order
        # Each group waits for the report of that turn, or for the next one that saves.
        self._late_asks: dict[DurableTurn | None, LateAsks] = {}
        self._background = Background()
        self._holders: Holders | None = None  # while the entity is active
        self._exposed = False  # background work may have changed it since the last turn
        self._drafted = False  # the node holds what its hook did until a write is done
        # It has produced more than return values and states. Until then, its turns need no locks.
        self._has_output = False
        self._served = False  # a handler has been called
        self._has_loose_output = False  # that no report covers; it may wait for a save or credit
        self._sends_from_loop = False  # a task or callback there has asked for a save
        self._kept = False  # the node knows that it needs a deactivation

    def entity(self, type_name: str | type, entity_id: EntityId) -> Any:
        return Caller.entity(cast(Caller, _EntityCaller(self)), type_name, entity_id)

    def port(self, address: Sequence[int]) -> ReplyPort:
        return self._keep(super().port(address))

    @property
    def revision(self) -> int:
        return self._journal.revision

    def emit(self, event: Any) -> None:
        with self._emitting:
            turn = self._turn_for("emit", writes=True)
            if turn.changes.erase:
                raise RuntimeError(f"{self.type} {self.id!r} cannot emit after erase(), which "
                                   "would delete the event too; emit it from a later message")
            replayed = self._journal.record(event, turn.changes)
            if turn.check is not None:
                turn.check.before_event(replayed)
            self._baseline.known = None
            try:
                self._journal.apply(replayed)
            except BaseException as error:
                turn.spoil(f"apply failed: {replies.describe(error)}")  # even if it is caught
                raise
            if turn.check is not None:
                turn.check.after_event()

    def erase(self) -> None:
        with self._emitting:
            self._turn_for("erase", writes=True).changes.erase = True

    def passivate(self) -> None:
        if self._is_abandoned():
            return
        with self._lock:
            turn = self._turn()
            if turn is None:
                super().passivate()
            else:
                self._request_passivation()
                turn.changes.passivates = True

    def _reminder(self, what: int, name: str, delay_ms: int = 0, period_ms: int = 0,
                  method: str = "", payload: bytes = b"") -> None:
        checks.text("reminder name", name, 0, TIMER_NAME_BYTES)
        with self._emitting, self._lock:
            changes = self._turn_for("change a reminder", writes=False).changes
            changes.add("reminders", (what, name.encode(), delay_ms, period_ms, method, payload),
                        len(name.encode()) + len(method.encode()) + len(payload))

    # --- which turn ---

    def _turn(self) -> DurableTurn | None:
        """Threads and older tasks do not know the turn, but a handler may be waiting for them."""
        scope, self._has_output = SCOPE.get(), True
        if scope in self._open:
            return scope
        self._has_loose_output = True
        if self._is_abandoned():
            return None
        turns = [*self._open]  # a copy, because a turn starts without the lock
        usable = len(turns) == 1 and (turns[0].writes or isinstance(scope, _EntityCaller))
        return turns[0] if usable else None

    def _is_abandoned(self) -> bool:
        """True in work that a turn started which has not succeeded."""
        scope = SCOPE.get()
        work = getattr(scope, "work", None)
        return bool(scope and work and work.abandoned and scope.context is self)

    def _is_independent(self) -> bool:
        """True in the work of a turn that has ended, if it sees no change by the current one."""
        scope = SCOPE.get()
        if (not scope or scope in self._open or scope.context is not self
                or isinstance(scope, _EntityCaller)):
            return False
        self._has_output = True  # so that the turn takes the lock before it saves
        with self._emitting:
            return all(turn.sealed or not turn.writes or turn.has_changed_nothing()
                       for turn in [*self._open])

    def _turn_for(self, action: str, writes: bool) -> DurableTurn:
        self._refuse_in_apply(action)
        with self._lock:
            turn = self._turn()
        if turn is None or turn.sealed:
            raise RuntimeError(f"{self.type} {self.id!r} cannot {action} outside a handler or "
                               "hook; send it a message that does")
        if writes and not turn.writes:
            raise RuntimeError(f"{self.type} {self.id!r} cannot {action} in a read-only handler; "
                               "remove @read_only")
        return turn

    def _refuse_in_apply(self, action: str) -> None:
        if self._journal.applier == threading.get_ident():
            raise RuntimeError(f"{self.type} {self.id!r} cannot {action} in `apply`, which runs "
                               "again at each recovery; do that in the handler")

    # --- output ---

    def _hold_tell(self, call: Call, caller: object) -> bool:
        if caller is not self._worker or call.type.startswith("$"):
            return False
        self._refuse_in_apply("tell")
        self._worker._own_link()  # raises in a forked child, whose turn is never committed
        if len(call.payload) > (limit := self._worker._session.payload_limit):
            raise TooLarge(f"payload of {len(call.payload)} bytes, limit {limit}")
        if self._discarded or self._is_abandoned():
            return False
        independent = self._is_independent()
        with self._lock:
            turn = self._turn()
            # No save follows an object's last turn, so that takes tells until its report.
            if turn is not None and (not turn.sealed or turn.is_last):
                turn.changes.add_tell(call)
                if independent:
                    turn.older_output().tells.append(call)
                return True
        return self._hold_late_tell(call)

    def _hold_late_tell(self, call: Call) -> bool:
        """A tell from outside a turn waits for a save, if it may reveal an unsaved change."""
        self._has_loose_output = True  # before it reads `_open`; a closing turn does the reverse
        with self._emitting:
            if self._rolled_back or self._stopped:
                return False
            waits = self._late_tells is not None or any(turn.writes or turn.saving
                                                        for turn in [*self._open])
            if not waits and self._exposed:
                access = self._worker._classes[self.type].state
                if access.save_may_wait(self._journal.entity):
                    waits = True
                elif self._journal.has_events:
                    self._find_outside_change()
                else:
                    waits = not self._baseline.is_intact()
            with self._lock:
                if not waits or self._stopped:
                    return False
                late = self._late_tells = self._late_tells or Changes()
                if len(late.tells) >= _MAX_LATE_TELLS:
                    raise Overloaded(f"{len(late.tells)} tells of {self.type} {self.id!r} wait for "
                                     "its state to be saved; send them more slowly")
                late.add_tell(call)
                if len(late.tells) == 1:
                    self._request_save()
                return True

    def _hand_over_tells(self, changes: Changes) -> None:
        if self._late_tells is not None and self._late_tells.tells:
            changes.put_tells_first(self._late_tells)
            self._late_tells = Changes()

    @property
    def _awaits_save(self) -> bool:
        return bool(self._late or self._late_asks or (self._late_tells and self._late_tells.tells))

    def _find_outside_change(self) -> None:
        """For a type with events, only a new object can undo such a change."""
        if place := self._baseline.change_since(self._baseline.known):
            self._worker._classes[self.type].audit.log(audit.IN_BACKGROUND, "", place)
            self._rolled_back = True

    def _fence(self, call: Call, caller: object) -> Call:
        """Makes the node hold the call until the state that it may reveal is committed."""
        if caller is not self._worker:
            return call
        self._refuse_in_apply("ask")
        lost = self._discarded or not (self.epoch == self._worker._protocol.epoch
                                       or self._is_handed_off())
        if lost or (self._rolled_back and SCOPE.get() not in self._open):
            raise self._replaced()
        if self._is_abandoned():
            raise StaleOwner(f"the handler of {self.type} {self.id!r} that started this work was "
                             "rolled back; stop the work")
        self._flush_reports()
        return call._replace(headers={**(call.headers or {}), "$act": self._activation},
                             origin=Origin(self.epoch, True, self._hold_ask, self._is_handed_off))

    def _is_handed_off(self) -> bool:
        """Its own node would accept its messages, so the node after a DRAIN may get them."""
        protocol = self._worker._protocol
        return (self._ended and not self._discarded and protocol.continues(self.epoch)
                and not protocol.revoked.has(self.epoch, self._activation or 0))

    def _hold_ask(self, call: Call) -> bool:
        """An ask from outside a turn waits for a save, unless that save may be waiting for it."""
        if not self._exposed or wire.is_internal(call.type):
            return False
        self._has_output = True
        with self._emitting:
            running = [turn for turn in [*self._open] if turn.runner is not None]
            if (self._stopped or SCOPE.get() in running or any(turn.may_wait for turn in running)
                    or self._worker._classes[self.type].state.save_may_wait(self._journal.entity)):
                return False
            if self._journal.has_events and not running:
                self._find_outside_change()
            waits = self._late_asks or running or not (
                self._journal.has_events or self._baseline.is_intact())
            with self._lock:
                if self._rolled_back or self._discarded:
                    raise self._replaced()
                if not waits or self._stopped:
                    self._flush_reports()  # a turn may have ended since `_fence`
                    return False
                if None not in self._late_asks:
                    self._late_asks[None] = LateAsks(self._worker.link, self._worker._session)
                    self._request_save()
                self._late_asks[None].add(call)
                return True

    def _send_late_asks(self, turn: DurableTurn | None = None) -> None:
        """Sends those that waited for this turn's report, or all."""
        with self._lock:
            self._flush_reports()
            for key in [*self._late_asks]:
                if turn is None or key is turn:
                    self._late_asks.pop(key).send()

    def _fail_late_asks(self) -> None:
        with self._lock:
            while self._late_asks:
                self._late_asks.popitem()[1].fail()

    def _replaced(self) -> StaleOwner:
        return StaleOwner(f"this object of {self.type} {self.id!r} was replaced from the store; "
                          "stop its background work")

    def _send_effect(self, envelope: bytes) -> None:
        with self._lock:
            turn = self._turn()
            if turn is not None:
                turn.changes.add("effects", envelope, len(envelope))
            elif not (self._rolled_back or self._is_abandoned()):
                super()._send_effect(envelope)

    def _answer(self, address: Any, answer: Answer) -> None:
        port, reveals_state = (address[0], address[1]), answer[0] in (0, Rejected.code)
        independent = reveals_state and self._is_independent()
        with self._lock:
            turn = self._turn()
            if turn is None or port not in turn.answers:
                turn = next((other for other in [*self._open] if port in other.answers), turn)
            unsaved = turn is None or (turn.sealed and turn.writes)
            undone = self._rolled_back or self._is_abandoned()
            if unsaved and reveals_state and not (undone or self._discarded):
                self._answer_after_save(port, answer)
            elif turn is not None:
                turn.hold_answer(port, answer)
                if port not in turn.answers and independent:
                    turn.older_output().answers[port] = answer
            else:
                if undone and reveals_state:
                    answer = (HandlerFailed.code, _ROLLED_BACK.encode())
                self._flush_reports()
                super()._answer(port, answer)

    def _answer_after_save(self, port: Port, answer: Answer) -> None:
        """A reply from outside a handler may reveal changes that are not committed yet."""
        self._has_loose_output = True
        self._late.append((port, answer))
        if self._stopped:
            self._fail_late_answers()
        elif len(self._late) == 1:
            self._request_save()

    def _save_later(self, output: OlderOutput) -> None:
        """The turn that was to commit it has been refused, but has left the entity as it was."""
        if output.tells:
            late = self._late_tells = self._late_tells or Changes()
            late.tells, newer = late.tells[:output.place], late.tells[output.place:]
            for call in output.tells:
                late.add_tell(call)
            late.tells = [*late.tells, *newer]
        self._late += output.answers.items()
        self._request_save()

    def _request_save(self) -> None:
        self._sends_from_loop |= asyncio._get_running_loop() is not None
        self._flush_reports()
        super()._send_effect(
            wire.envelope(wire.Kind.EFFECT, self._activation, _SAVE, b"", 0, 0, "", b""))

    def _ask_to_be_kept(self) -> None:
        """A deactivation saves what waits for a save, and a drop does not."""
        self._kept, session = True, self._worker._session
        if session.welcome is not None and session.welcome.drop:
            session.send(
                wire.envelope(wire.Kind.EFFECT, self._activation, _KEEP, b"", 0, 0, "", b""))

    def _end_without_turn(self) -> None:
        self._ended = self._stopped = True
        if self._has_output:  # whoever adds a late answer sets that before it reads `_stopped`
            with self._lock:
                self._fail_late_answers()
        self._journal.release()
        self._holders = self._baseline.known = None

    def _request_replacement(self) -> None:
        """The node rolls back only writes. The message that is then skipped starts a new object."""
        self._flush_reports()
        super()._send_effect(
            wire.envelope(wire.Kind.EFFECT, self._activation, _PASSIVATE, b"$rollback", 0, 0, "",
                          b""))
        self._interrupted = True

    def _fail_late_answers(self) -> None:
        while self._late:
            answer = (UnknownOutcome.code, _ROLLED_BACK.encode()) if self._rolled_back else _STOPPED
            stopped = replies.encode_answer(self._late.pop()[0], answer)
            self._worker._protocol.post_answer(stopped, self.epoch)

    def _keep(self, port: ReplyPort) -> ReplyPort:
        with self._lock:
            if self._kept_ports is None:
                self._kept_ports = weakref.WeakSet()
            self._kept_ports.add(port)
        return port

    def _fail_kept_ports(self) -> None:
        """Their callers would otherwise wait until the old object is collected."""
        with self._lock:
            for port in list(self._kept_ports or ()):
                port.fail(HandlerFailed(_ROLLED_BACK))

    def _flush_reports(self) -> None:
        self._worker.link.call(self._worker._protocol.turns.flush)


class _EntityCaller(Scope):
    """Stands in for the worker, and gives a scope to threads that inherit no context variables."""

    __slots__ = ("work",)
    context: DurableContext

    def __init__(self, context: DurableContext) -> None:
        self.context = context
        self.gate = self.runner = self.sender = self.signal = None
        self.is_invoke = False
        scope = SCOPE.get()
        self.work: Work | None = scope.own_work() if scope and scope.context is context else None

    def __getattr__(self, name: str) -> Any:
        return getattr(self.context._worker, name)

    def tell(self, *arguments: Any) -> None:
        with self._scoped():
            self.context._worker.tell(*arguments)

    ask_future: Any = Caller.ask_future  # which leaves the scope to `_stamped`

    def _stamped(self, call: Call, waits: bool) -> Call:
        with self._scoped():
            return self.context._worker._stamped(call, waits)

    def holds(self, call: Call, caller: object) -> bool:
        return self.context._hold_tell(call, caller)

    def stamp(self, call: Call, caller: object, waits: bool) -> Call:
        self.context._has_loose_output = True
        return self.context._fence(call, caller)

    @contextlib.contextmanager
    def _scoped(self) -> Iterator[None]:
        if SCOPE.get() is None:
            SCOPE.set(self)
        elif self.work and self.work.abandoned and not self.context._is_abandoned():
            self.work = None  # the entity has kept the address, and a later turn uses it
        try:
            yield
        finally:
            if SCOPE.get() is self:
                SCOPE.set(None)
