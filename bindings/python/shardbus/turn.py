"""A turn of the `lifecycle` feature, and the turns that one activation has."""

from __future__ import annotations

import collections
import math
import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

from . import clock, wire
from .activation import Activation
from .cancel_signal import CancelSignal
from .gate import Gate
from .invocation import too_late
from .job import Job
from .reports import DONE, EXPIRED, FAILED, INACTIVE, Failure
from .scope import Scope

if TYPE_CHECKING:
    from .turn_delivery import TurnDelivery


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
        self.running: set[Turn] = set()  # with a job in the executor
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

    def stop_running(self, turn: Turn) -> None:
        self.running.remove(turn)
        if self.starting is turn:
            self.starting = None


class Turn(Scope):
    """Runs as one job, or as several if it has more calls than its handler takes at once.

    `admit`, `handler_starts` and `done` are called by the executor, the rest on the link's thread.
    """

    __slots__ = ("_owner", "slot", "size", "arrival", "received", "calls", "_state", "reason",
                 "concurrent", "claim", "started", "outcome", "data", "entry",
                 "_earliest", "_taken", "dormancy", "state_limit")

    def __init__(self, owner: TurnDelivery, slot: Slot, request: wire.TurnRequest, size: int,
                 arrival: int) -> None:
        self._owner = owner
        self.slot = slot
        self.size = size
        self.arrival = arrival
        self.received = clock.now()
        (self.number, self.activation, _, _, concurrent, self.calls, self._state,
         self.reason, self.dormancy, self.state_limit) = request
        self.context = slot.activation.context
        self.gate = slot.gate
        # A class without such marks was not written for overlap, whatever the node assumes.
        self.concurrent = concurrent and slot.gate is not None
        self.is_invoke = bool(self.calls)
        self.aborted, self.refused_tells = False, ()
        cancellable = self.calls and self.calls[0].method in slot.activation.kind.cancellable
        self.signal = CancelSignal() if cancellable else None
        self.claim = threading.Lock()  # starting a job and withdrawing it compete for this
        self.started = False  # whether one of its jobs has finished
        self.outcome = EXPIRED  # until then
        self.data: bytes | None = None
        self.entry: Future[Any] | None = None  # in the queue of the handler threads
        self.runner = self.headers = self.sender = self.port = None
        self.deadline = self._earliest = math.inf  # among the calls of the current job
        self._taken = 0  # calls in the current job

    def drop_expired(self, now: float) -> None:
        """If nothing is left of a turn, its outcome says so. Otherwise each call is answered."""
        if self.aborted and not self.started:
            self.calls = ()
        waited = (now - self.received) * 1000
        for call in self.calls:
            if 0 < call.time_left_ms <= waited:
                self._drop_late(waited)
                return

    def _drop_late(self, waited: float) -> None:
        late = [0 < call.time_left_ms <= waited for call in self.calls]
        kept = []
        if self.started or not all(late):
            for call, expired in zip(self.calls, late):
                if expired:
                    self.context._fail(call.correlation, too_late(
                        [call], "the deadline passed before the handler started"))
                else:
                    kept.append(call)
        self.calls = kept

    def next_job(self, now: float) -> Job:
        activation = self.slot.activation
        if self.reason is not None:
            activation.state_limit = self.state_limit or wire.PAYLOAD_BYTES
            return activation.deactivate(self.reason, self)
        if not self.is_invoke:
            if self._state is not None:
                activation.restore(self._state)
            if self.dormancy == wire.KEEP:
                return activation.load(self)
            if self.dormancy == wire.RESUME:
                return activation.resume(self)
            return activation.activate(self)
        calls = self.calls
        if len(calls) == 1:
            left = calls[0].time_left_ms or math.inf
            self.deadline = self.received + left / 1000
            self._earliest = self.deadline if self.deadline > now else math.inf
        else:
            calls = calls[:activation.kind.batch_limits.get(calls[0].method, 1)]
            ends = [self.received + (call.time_left_ms or math.inf) / 1000 for call in calls]
            self.deadline = max(ends)
            self._earliest = min((end for end in ends if end > now), default=math.inf)
        self._taken, self.headers, self.message_id = len(calls), calls[0].headers, None
        return activation.invoke(calls, self.deadline, self)

    def abort(self) -> None:
        self.aborted = True
        self._earliest = -math.inf  # so that a job which waits for a thread is not admitted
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
        return self.is_invoke and not self.started and "$chain" not in (self.calls[0].headers or ())

    def admit(self) -> bool:
        """Checks everything again, since the job may have waited for a thread."""
        now = clock.now()
        if now < self._earliest and not self.must_skip() and self._owner.may_start(self, now):
            return self.claim.acquire(False)
        self._owner.post(lambda: self._owner.not_admitted(self))
        return False

    def handler_starts(self) -> None:
        self._owner.post(lambda: self._owner.handler_started(self))

    def done(self, result: Failure | bytes | None) -> None:
        self.runner = self.port = self._state = None
        self.started, self.calls = True, self.calls[self._taken:]
        if isinstance(result, Failure):
            self.outcome, self.data = result.outcome, result.data
            if result.outcome == INACTIVE:
                self.calls = ()
            elif result.outcome == FAILED and self.slot.activation.kind.restarts:
                self.slot.failed = True
        elif self.outcome != FAILED:
            self.outcome, self.data = DONE, result
        self._owner.post(self._finish)

    def _finish(self) -> None:
        self._owner.job_finished(self)
