"""What a worker could not finish or hand over when it stopped."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Iterable, Mapping

from ..error_table import Stopped
from ..session.session import Session
from ..session.tell_ledger import TellLedger
from .activation import Activation
from .turn import Slot, Turn

EXIT_CODE = 6  # that of shardbusd, for the same reasons
_MAX_NAMED = 20


@dataclasses.dataclass(frozen=True)
class StopReport:
    """The result of `Worker.stop`."""

    abandoned: tuple[str, ...] = ()  # handlers and hooks that still ran, as "TYPE 'ID' METHOD"
    lost_states: Mapping[str, int] = dataclasses.field(default_factory=dict)  # in memory, by type
    undelivered_replies: int = 0  # no node has confirmed them, so some may still have arrived
    undelivered_tells: int = 0  # likewise
    unhandled_tells: int = 0  # to in-memory entities without another host; it had no time for them
    uncounted: bool = False  # it was still getting work, and its node's count did not come in time
    unanswered_asks: int = 0  # whose reply ports it had kept, and whose callers were still waiting

    @property
    def cut_work(self) -> bool:
        return bool(self.abandoned or self.undelivered_replies or self.undelivered_tells
                    or self.unhandled_tells or self.uncounted or self.unanswered_asks)

    @property
    def clean(self) -> bool:
        return not (self.cut_work or self.lost_states)

    def __str__(self) -> str:
        parts = []
        if self.abandoned:
            parts.append(f"abandoned {len(self.abandoned)} running handler(s) "
                         f"({', '.join(self.abandoned[:_MAX_NAMED])}); give it more time with "
                         "stop(timeout=...), run(stop_timeout=...) or --stop-timeout")
        if self.undelivered_replies or self.undelivered_tells:
            parts.append(f"left {self.undelivered_replies} of its replies and "
                         f"{self.undelivered_tells} of its tells undelivered or unconfirmed; give "
                         "it more time, or the address of another node")
        if self.unhandled_tells:
            parts.append(f"left {self.unhandled_tells} tells unhandled that have no other host; "
                         "stop their senders first, give it more time, or start another worker")
        if self.unanswered_asks:
            parts.append(f"left {self.unanswered_asks} asks unanswered whose reply ports it had "
                         "kept; answer them in on_deactivate, or give it more time")
        if self.uncounted:
            parts.append("may have left tells unhandled, which its node did not count in time; "
                         "check the node's tells_dropped, and give it more time")
        if self.lost_states:
            counts = ", ".join(f"{count} of {name}" for name, count in self.lost_states.items())
            parts.append(f"lost in-memory states ({counts}); keep another worker running to take "
                         "them, or give the type persistence")
        return "the stopping worker " + (". It also ".join(parts) or "handed everything over")


class UncleanStop(Stopped):
    """Raised by `Worker.serve` in place of its cancellation. `report` says what was lost."""

    report = StopReport()


class Losses:
    """Counts each loss once, however often it is seen. Only the link's thread adds to it."""

    def __init__(self, session: Session, tells: TellLedger) -> None:
        self._session, self._tells = session, tells
        self._tells_lost_before: int | None = None
        self._queued: list[tuple[int, str]] = []  # of states: position in the outbox, and type
        self.without_host: dict[str, int] = {}  # states that the node could give to nobody
        self.unhandled_tells = self.unanswered_asks = 0
        self.uncounted = False
        self._handlers: dict[Turn, str] = {}
        self._unsaved: set[Activation] = set()

    def begin(self) -> None:
        if self._tells_lost_before is None:
            self._tells_lost_before = self._tells.lost

    def add_if_unsent(self, slot: Slot) -> None:
        """The entity's saved state is lost unless all that waits in the outbox now is sent."""
        if waiting := self._session.waiting:
            self._queued.append((self._session.flushed + waiting, slot.activation.context.type))

    def add(self, slot: Slot, running: Iterable[Turn]) -> None:
        """The entity ends without being handed over."""
        for turn in running:
            step = turn.method or ("deactivation" if turn.reason else "activation")
            self._handlers[turn] = f"{slot.activation} {step}"
        if slot.activation.has_state_to_lose and not slot.dormant:
            self._unsaved.add(slot.activation)

    def report(self) -> StopReport:
        states = collections.Counter(one.context.type for one in self._unsaved.copy())
        states += collections.Counter(self.without_host)
        states.update(name for position, name in self._queued if position > self._session.flushed)
        before = self._tells_lost_before
        return StopReport(tuple(sorted(self._handlers.values())), dict(states),
                          self._session.replies_cut,
                          0 if before is None else self._tells.lost - before, self.unhandled_tells,
                          self.uncounted, self.unanswered_asks)
