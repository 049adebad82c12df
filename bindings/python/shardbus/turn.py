"""A turn of the `lifecycle` feature, and the turns that one activation has."""

from __future__ import annotations

import collections
import math
import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

from . import clock, wire
from .activation import Activation
from .executor import Job
from .gate import Gate
from .reports import DONE, EXPIRED, FAILED, INACTIVE, Failure
from .scope import Scope

if TYPE_CHECKING:
    from .turn_delivery import TurnDelivery


class Slot:
    """An activation and its unreported turns. The session's credit bounds them."""

    __slots__ = ("number", "activation", "gate", "queue", "overtakers", "running", "starting")

    def __init__(self, number: int, activation: Activation) -> None:
        self.number = number
        self.activation = activation
        self.gate = Gate() if activation.kind.overlaps else None
        self.queue: collections.deque[Turn] = collections.deque()
        self.overtakers = 0  # concurrent turns in the queue
        self.running: set[Turn] = set()  # with a job in the executor
        self.starting: Turn | None = None  # the one of them whose handler has not been called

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

    started = False  # whether one of its jobs has finished
    outcome = EXPIRED  # until a job has run
    data: bytes | None = None
    entry: Future[Any] | None = None  # in the queue of the handler threads
    _earliest = math.inf  # deadline among the calls of the current job
    _taken = 0  # calls in the current job

    def __init__(self, owner: TurnDelivery, slot: Slot, request: wire.TurnRequest, size: int,
                 arrival: int) -> None:
        self._owner = owner
        self.slot = slot
        self.size = size
        self.arrival = arrival
        self.received = clock.now()
        (self.number, self.activation, _, _, concurrent, self.calls, self._state,
         self.reason) = request
        self.context = slot.activation.context
        self.gate = slot.gate
        # A class without such marks was not written for overlap, whatever the node assumes.
        self.concurrent = concurrent and slot.gate is not None
        self.is_invoke = bool(self.calls)
        self.claim = threading.Lock()  # starting a job and withdrawing it compete for this

    def take_expired(self, now: float) -> list[wire.TurnCall]:
        waited = (now - self.received) * 1000
        expired = [call for call in self.calls if 0 < call.time_left_ms <= waited]
        if expired:
            self.calls = [call for call in self.calls if not 0 < call.time_left_ms <= waited]
        return expired

    def next_job(self) -> Job:
        activation = self.slot.activation
        if self.reason is not None:
            return activation.deactivate(self.reason, self)
        if not self.is_invoke:
            if self._state is not None:
                activation.restore(self._state)
            return activation.activate(self)
        calls = self.calls
        shortest = longest = calls[0].time_left_ms or math.inf
        if len(calls) > 1:
            calls = calls[:activation.kind.batch_limits.get(calls[0].method, 1)]
            times = [call.time_left_ms or math.inf for call in calls]
            shortest, longest = min(times), max(times)
        self._taken, self.headers = len(calls), calls[0].headers
        self._earliest = self.received + shortest / 1000
        self.deadline = self.received + longest / 1000
        return activation.invoke(calls, self.deadline, self)

    def must_skip(self) -> bool:
        context = self.context
        return context._interrupted and (context._discarded or not (self.started or self.reason))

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
            elif self.slot.activation.kind.restarts:
                self.context._interrupted = True
        elif self.outcome != FAILED:
            self.outcome, self.data = DONE, result
        self._owner.post(self._finish)

    def _finish(self) -> None:
        self._owner.job_finished(self)
