"""Per-entity order in protocol 1.0: decides which job of each activation runs next.

Each entity has at most one job in the executor, so busy entities take turns. Everything here runs
on the link's thread, except the callbacks that the executor gets.
"""

from __future__ import annotations

import collections
import math
import threading
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, Protocol

from .. import clock, wire
from ..concurrency.pool import Item
from .activation import Activation
from .executor import Executor
from .job import Job
from .move import Move


class Delivery(NamedTuple):
    message: wire.Message
    size: int
    deadline: float
    number: int  # in order of arrival

    @property
    def call(self) -> wire.TurnCall:
        kind, correlation, _, _, method, left, headers, payload = self.message
        return wire.TurnCall(correlation if kind == wire.Kind.ASK else None, method, left, headers,
                             payload)


class Events(Protocol):
    def may_start(self, work: Delivery | bytes, now: float) -> bool:
        """True while the lease is valid and a reply would have room. Called from any thread."""

    def handled(self, delivery: Delivery) -> None: ...

    def expired(self, delivery: Delivery) -> None: ...

    def moving(self, box: Mailbox) -> None:
        """A released entity has finished a job and has more queued."""

    def idle(self) -> None: ...


class _Turn:
    """A job in the executor. Starting it and withdrawing it compete for `claim`."""

    __slots__ = ("work", "claim", "queued", "_owner", "_box", "_result")

    def __init__(self, owner: Mailboxes, box: Mailbox, work: Delivery | bytes | Move) -> None:
        self._owner = owner
        self._box = box
        self.work = work
        self.claim = threading.Lock()
        self.queued: Item | None = None

    def admit(self) -> bool:
        return self._owner._admit(self._box, self)

    def done(self, result: Any) -> None:
        self._result = result
        self._owner._post(self._finish)

    def _finish(self) -> None:
        self._owner._finished(self._box, self.work, self._result)


class Mailbox:
    __slots__ = ("activation", "queue", "turn", "move", "report_at", "dropped")

    def __init__(self, activation: Activation) -> None:
        self.activation = activation
        # Messages, and states to restore. The session's credit bounds the messages.
        self.queue: collections.deque[Delivery | bytes] = collections.deque()
        self.turn: _Turn | None = None
        self.move: Move | None = None  # receives the state once the queue is empty
        self.report_at = math.inf  # when to log that it delays the move
        self.dropped = False

    def unfinished(self) -> Iterator[Delivery]:
        if self.turn is not None and isinstance(self.turn.work, Delivery):
            yield self.turn.work
        yield from (work for work in self.queue if isinstance(work, Delivery))


class Mailboxes:
    def __init__(self, executor: Executor, events: Events,
                 post: Callable[[Callable[[], None]], None]) -> None:
        self._executor = executor
        self._events = events
        self._post = post
        self.busy: dict[Mailbox, None] = {}
        self.stalled: dict[Mailbox, None] = {}  # waiting until `may_start` allows it

    def put(self, box: Mailbox, work: Delivery | bytes) -> None:
        box.queue.append(work)
        self.advance(box)

    def take_unstarted(self, box: Mailbox) -> list[Delivery]:
        """Removes the messages that have not started, in order. Call `advance` afterwards."""
        if box.turn is not None and not isinstance(box.turn.work, Move):
            self._withdraw(box)
        taken = [work for work in box.queue if isinstance(work, Delivery)]
        box.queue = collections.deque(work for work in box.queue if isinstance(work, bytes))
        return taken

    def resume(self) -> None:
        stalled, self.stalled = self.stalled, {}
        for box in stalled:
            self.advance(box)

    def drop_all(self) -> None:
        """Discards all work that has not started. Running handlers finish."""
        for box in list(self.busy):
            self._withdraw(box)
            box.queue.clear()
            box.move, box.dropped = None, True
            self.advance(box)

    def advance(self, box: Mailbox) -> None:
        """Starts the entity's next job unless one is running."""
        if box.turn is not None:
            return
        self.busy[box] = None
        self.stalled.pop(box, None)
        while box.queue:
            work, now = box.queue.popleft(), clock.now()
            if isinstance(work, bytes):
                box.activation.restore(work)
                if box.move is not None:
                    continue  # the state can move on without being loaded
            elif now >= work.deadline:
                self._events.expired(work)
                continue
            if not self._events.may_start(work, now):
                box.queue.appendleft(work)
                self.stalled[box] = None
            elif isinstance(work, bytes):
                self._start(box, work, box.activation.activate())
            else:
                self._start(box, work, box.activation.invoke([work.call], work.deadline))
            return
        if box.move is not None:
            self._start(box, box.move, box.activation.deactivate())
            return
        del self.busy[box]
        if not self.busy:
            self._events.idle()

    def _start(self, box: Mailbox, work: Delivery | bytes | Move, job: Job) -> None:
        turn = box.turn = _Turn(self, box, work)
        turn.queued = self._executor.run(job, turn)

    def _admit(self, box: Mailbox, turn: _Turn) -> bool:
        """Checks the lease and the deadline again, since the job may have waited for a thread."""
        work, now = turn.work, clock.now()
        late = isinstance(work, Delivery) and now >= work.deadline
        if isinstance(work, Move) or (not late and self._events.may_start(work, now)):
            return turn.claim.acquire(False)
        self._post(lambda: self._not_admitted(box, turn))
        return False

    def _not_admitted(self, box: Mailbox, turn: _Turn) -> None:
        if box.turn is turn:
            self._withdraw(box)
            self.advance(box)

    def _withdraw(self, box: Mailbox) -> None:
        turn = box.turn
        if turn is not None and turn.claim.acquire(False):
            box.turn = None
            if turn.queued is not None:
                self._executor.withdraw(turn.queued)
            if not isinstance(turn.work, Move):
                box.queue.appendleft(turn.work)

    def _finished(self, box: Mailbox, work: Delivery | bytes | Move, result: Any) -> None:
        box.turn = None
        if isinstance(work, Move):
            box.move = None
            work.saved(box.activation.context.id_bytes,
                       result if isinstance(result, bytes) else None)
        elif isinstance(work, Delivery) and not box.dropped:
            self._events.handled(work)
        if box.move is not None and box.queue:
            self._events.moving(box)
        self.advance(box)
