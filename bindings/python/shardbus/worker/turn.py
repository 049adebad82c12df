"""A turn, and the turns that one activation has."""

from __future__ import annotations

import asyncio
import collections
import contextvars
import math
import types
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

from .. import clock, wire
from ..client.defined_types import pack_reply
from ..concurrency.cancel_signal import CancelSignal
from ..concurrency.gate import Gate
from ..concurrency.loop_driver import raises_on_ctrl_c
from ..concurrency.scope import SCOPE, Scope
from ..session.session import Session
from ..values.compare import ATOMS
from ..values.packing import pack
from .activation import Activation, isolated
from .context import ReplyPort
from .executor import ENDED, LINK, LOOP, MOVING, THREAD, Place, Steps
from .invocation import awaitable, invoke, too_late
from .reports import DONE, EXPIRED, FAILED, INACTIVE, Failure

if TYPE_CHECKING:
    from .delivery import Delivery

_set_scope = SCOPE.set
_NO_CALL = (None, "", 0, None, b"")
SMALL_REPLY_BYTES = 256  # a larger one counts against the backlog of answers at once


class Slot:
    """An activation and its unreported turns. The session's credit bounds them."""

    __slots__ = ("number", "activation", "gate", "queue", "overtakers", "running", "starting",
                 "failed", "dormant")

    def __init__(self, number: int, activation: Activation) -> None:
        self.number = number
        self.activation = activation
        self.gate = Gate() if activation.kind.overlaps else None
        self.queue: collections.deque[Turn] = collections.deque()
        self.overtakers = 0  # concurrent turns in the queue
        self.running: set[Turn] = set()  # in the executor
        self.starting: Turn | None = None  # the one of them whose handler has not been called
        self.failed = False  # a handler raised, and the type restarts on failure
        self.dormant = False  # its object only waits for the outcome of a move

    def put(self, turn: Turn) -> None:
        self.queue.append(turn)
        self.overtakers += turn.concurrent

    def put_back(self, turn: Turn) -> None:
        self.queue.appendleft(turn)
        self.overtakers += turn.concurrent

    def take(self) -> Turn | None:
        """Removes the turn that may start now, if there is one."""
        if self.queue and not self.running:
            turn = self.queue.popleft()
        elif self.overtakers and self.starting is None:
            turn = next(turn for turn in self.queue if turn.concurrent)
            self.queue.remove(turn)
        else:
            return None
        self.overtakers -= turn.concurrent
        return turn

    def take_all(self) -> list[Turn]:
        turns = sorted(self.queue, key=lambda turn: turn.arrival)
        self.queue.clear()
        self.overtakers = 0
        return turns

    def invokes(self) -> Iterator[Turn]:
        return (turn for turn in (*self.running, *self.queue) if turn.is_invoke)

    def stop_running(self, turn: Turn) -> None:
        self.running.remove(turn)
        if self.starting is turn:
            self.starting = None


class Turn(Scope):
    """All that a worker keeps for one request of the node.

    It runs once, or several times if it has more calls than its handler takes at once. It belongs
    to the executor from `enter` to `done`, and otherwise to the link's thread.
    """

    __slots__ = ("_owner", "slot", "subject", "size", "arrival", "received", "calls", "state",
                 "reason", "concurrent", "started", "outcome", "data", "earliest", "taken",
                 "dormancy", "state_limit", "place", "_work", "urgent", "paused", "ports", "reply",
                 "aborted", "refused_tells", "method", "sealed", "checked", "awaited",
                 "holds_slot", "began", "ended", "blocking", "raised")
    ends_no_ask = True  # when the link calls it
    place: Any
    method: str

    def __init__(self, owner: Delivery, slot: Slot, request: tuple[Any, ...], size: int,
                 arrival: int, now: float) -> None:
        self._owner = owner
        self.slot = slot
        self.subject = subject = slot.activation
        self.size = size
        self.arrival = arrival
        self.received = now
        (self.number, _, _, _, concurrent, calls, self.state, self.reason, self.dormancy,
         self.state_limit) = request
        self.context = subject.context
        self.gate = slot.gate
        # A class without such marks was not written for overlap, whatever the node assumes.
        self.concurrent = concurrent and slot.gate is not None
        self.calls: Sequence[wire.TurnCall] = calls
        self.is_invoke = len(calls) > 0
        address, self.method, left, self.headers, _ = calls[0] if calls else _NO_CALL
        self.sender = address[0] if type(address) is list else None
        self.deadline = self.earliest = now + left / 1000 if left else math.inf
        self.taken: Any = calls  # those of the current run
        if len(calls) > 1:  # `drop_expired` and `plan` have to look at them
            self.taken, self.earliest = None, -math.inf
        self.urgent = self.reason == "moved"  # it must run even if all handler threads are stuck
        self.aborted = False  # nobody waits for its replies any more
        self.refused_tells: tuple[bytes, ...] = ()  # ERROR envelopes, which let the node count them
        self.signal = CancelSignal() if self.method in subject.kind.cancellable else None
        self.started = False  # whether it has run once
        self.outcome = EXPIRED  # until then
        self.data: bytes | None = None
        self.reply: tuple[Any, ...] | None = None  # an envelope that leaves with the report
        self.awaited: object = None  # the future or error that last woke it
        self.checked = False  # its report need not have all that it changes
        self.sealed = False  # the entity's state is final for this run
        self.ports: Sequence[ReplyPort] = ()
        self.paused: tuple[Steps, contextvars.Context] | None = None  # for the executor
        self.runner = self.port = self.message_id = None
        self._work: Callable[[Turn], Any] | None = None  # instead of a handler
        self.holds_slot = owner.has_slots and self.reason is None  # as far as the node knows
        self.began = self.ended = 0.0
        self.raised = False
        # Under `max_concurrency`: the end of each blocking call, and the future of its result.
        self.blocking: dict[Future[Any], asyncio.Future[Any]] | None = None

    def __call__(self) -> None:
        """The link takes it back from the executor."""
        self._owner.finished(self)

    @property
    def pool(self) -> Place:
        """Where the node expects it to run. An activation has the slot of an unknown call."""
        kind = self.subject.kind
        on_loop = self.method in kind.on_loop if self.is_invoke else any(
            map(kind.may_name_handler, kind.on_loop))
        return LOOP if on_loop else THREAD

    def release(self) -> None:
        """Lets the node fill its slot again. Any thread may call it, any number of times."""
        if self.holds_slot:
            spent = int((clock.now() - self.began) * 1e6) if self.began else 0
            self._owner.post(lambda: self._owner.released(self, spent))

    def given_up_work(self) -> Future[Any] | None:
        """Returns a blocking call that still runs although the handler no longer wants it."""
        return next((ended for ended, result in (self.blocking or {}).copy().items()
                     if not ended.done() and (self.raised or result.cancelled())), None)

    def deadline_of(self, call: wire.TurnCall) -> float:
        return self.received + (call[wire.TIME_LEFT] or math.inf) / 1000

    def drop_expired(self, now: float) -> bool:
        """Answers each late call. False if none is left, which the outcome tells the node."""
        if self.aborted and not self.started:
            return False
        kept = [call for call in self.calls if now < self.deadline_of(call)]
        if len(kept) < len(self.calls) and (kept or self.started):
            for call in self.calls:
                if now >= self.deadline_of(call):
                    self.context._fail(call[wire.PORT], too_late(
                        [call], "the deadline passed before the handler started"))
            self.calls = kept
        self.taken = None
        return bool(kept)

    def plan(self) -> None:
        """Chooses the calls of the next run, and where it begins, unless both are obvious."""
        if self.taken is None:
            address, self.method, _, self.headers, _ = self.calls[0]
            self.sender, self.message_id = address[0] if type(address) is list else None, None
            self.taken = self.calls[:self.subject.kind.batch_limits.get(self.method, 1)]
            self.deadline = max(map(self.deadline_of, self.taken))
            self.earliest = min(map(self.deadline_of, self.taken))
        elif self.state is not None:
            self.subject.restore(self.state)
        self.place, self._work = self.subject.plan(self)

    def abort(self) -> None:
        self.aborted = True
        self.earliest = -math.inf  # so that it is not admitted if it waits for a thread
        if self.signal is not None:
            self.signal.set()

    def must_skip(self) -> bool:
        context = self.context
        interrupted = context._interrupted or self.slot.failed
        if not interrupted or context._discarded:
            return interrupted
        # The entity's own handler may be waiting for a reentrant call.
        return not (self.started or self.reason or (self.concurrent and not self.may_return()))

    def may_return(self) -> bool:
        """Whether a leaving worker may pass it on. A handler may be waiting for a chained call."""
        return (self.is_invoke and not self.started and self.context._activation is not None
                and any("$chain" not in (call[wire.HEADERS] or ()) for call in self.calls[:1]))

    def close(self, outcome: int, session: Session) -> bytes | None:
        """Sends what must precede the report, and returns the report's data."""
        if self.reply is not None and not self.context._discarded:
            session.answer(session.outbox.pack(self.reply), clock.now())
        return self.data

    @property
    def held_answers(self) -> int:
        return int(self.reply is not None)

    # --- in the executor ---

    def enter(self, runner: object, thread: int) -> Any:
        """Takes its first step on this task or thread. Unless that gives ENDED, see `paused`."""
        self.runner = runner
        if self.paused is not None:
            (steps, variables), self.paused, gate = self.paused, None, None
        else:
            subject, gate = self.subject, self.gate
            variables = isolated(subject.variables) if subject.mutable else subject.variables.copy()
            if self.context._activation is not None:
                variables.run(_set_scope, self)
            steps = (invoke(self) if self._work is None else self._perform(self._work)).__await__()
            if gate is None or self.place is LINK:
                gate = None
            elif not gate.try_acquire(thread):
                steps, gate = gate.guard(steps), None
        try:
            awaited = variables.run(next, steps, ENDED)
        finally:
            if gate is not None:
                gate.release()
        if awaited is not ENDED:
            if gate is not None:  # only now, since most turns have a single step
                next(steps := gate.guard(steps, suspended=True))
            self.paused = steps, variables
        return awaited

    async def _perform(self, work: Callable[[Turn], Any]) -> None:
        if self.admit():
            try:
                result = await work(self)
            except BaseException as error:
                self.fail(error, self.subject.failed)
            else:
                self.done(result)

    def admit(self) -> bool:
        """Checks everything again, since the turn may have waited for a thread."""
        now, owner = clock.now(), self._owner
        if (now < self.earliest and owner.may_start(self, now)
                and not ((self.context._interrupted or self.slot.failed) and self.must_skip())):
            if not owner.unclaimed.pop(self, False):
                return False
            self.began = self.began or now
            return True
        self.runner = None
        owner.post(types.MethodType(owner.not_admitted, self))
        return False

    @types.coroutine
    def move_to(self, place: Place) -> Steps:
        if place is not self.place:
            self.place = place
            yield MOVING

    async def result_of(self, value: Any) -> Any:
        """Awaits what the entity's code has returned, if it is awaitable."""
        if not awaitable(value):
            return value
        if self.subject.pinned:
            await self.move_to(THREAD)
            return asyncio.run(asyncio.wait_for(value, None))
        await self.move_to(LOOP)
        return await value

    def waits(self, releases: bool) -> None:
        if releases:
            self.release()
        if self.slot.overtakers:
            self._owner.post(lambda: self._owner.let_overtake(self.slot))

    def open_ports(self) -> Sequence[ReplyPort]:
        """They are made on demand, since most handlers only return a value."""
        if not self.ports:
            self.ports = [ReplyPort(self.context, call[wire.PORT]) for call in self.taken]
        return self.ports

    def answer(self, value: object) -> None:
        address = self.taken[0][wire.PORT]
        if address is not None:
            if type(value) in ATOMS or not self.subject.kind.defined:
                payload = pack(value)
            else:
                payload = pack_reply(self.subject.kind.cls, self.method, value)
            if len(payload) <= SMALL_REPLY_BYTES and len(self.calls) == 1:
                self.reply = (3, 0, address, payload)
            else:
                self.open_ports()[0]._send(payload)

    def begin(self) -> None:
        """Called before the handler, if the turn is `checked`."""

    def save(self) -> Any:
        """Only a durable turn has something to do here, and in the next two methods."""

    def spoil(self, text: str) -> None:
        """Something has failed, although nothing may be raised."""

    def refused_by(self, error: BaseException) -> Failure | None:
        return None

    def is_interrupted_by(self, error: BaseException) -> bool:
        """True if the coroutine is being closed, or if Ctrl-C happened to arrive in it."""
        if isinstance(error, GeneratorExit):
            return not isinstance(self.runner, int)
        return isinstance(error, KeyboardInterrupt) and raises_on_ctrl_c()

    def fail(self, error: BaseException, judge: Callable[..., Failure | None], *facts: Any) -> None:
        self.raised = True
        result, interrupted = None, self.is_interrupted_by(error)
        if not (interrupted and isinstance(error, GeneratorExit)):
            try:
                result = judge(self, error, *facts)
            finally:
                self.done(result)
        if interrupted:
            raise error

    def done(self, result: Failure | bytes | None) -> None:
        """The executor then wakes the link, or runs its calls."""
        self.port = self.state = self.awaited = None
        self.ended = clock.now()
        self.calls = () if self.taken is self.calls else self.calls[len(self.taken):]
        self.started, self.taken, self.ports, self.earliest = True, None, (), -math.inf
        self.sealed = True
        if result is not None and isinstance(result, Failure):
            self._note(result)
        elif self.outcome != FAILED:
            self.outcome, self.data = DONE, result
        self.runner = None
        self._owner.calls.append(self)

    def _note(self, failure: Failure) -> None:
        self.outcome, self.data = failure.outcome, failure.data
        if failure.outcome == INACTIVE:
            self.calls = ()
        elif failure.outcome == FAILED and self.subject.kind.restarts:
            self.slot.failed = True
