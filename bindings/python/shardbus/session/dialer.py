"""Chooses where a session connects next: each record of each of its addresses in turn."""

from __future__ import annotations

import collections
import itertools
import math
from collections.abc import Callable, Sequence

from .mechanism_probe import MechanismProbe
from .race import Race
from .resolver import Name, Resolver
from .session import HELLO_INTERVAL

# Seconds for a record's first attempt if others are left. The session wakes the link at that time.
RECORD_PATIENCE = HELLO_INTERVAL


class Dialer:
    def __init__(self, resolver: Resolver, addresses: Sequence[str], first: int,
                 probe: Callable[[str], MechanismProbe], hurried: bool = False) -> None:
        """With `hurried`, an address that takes no connection makes way as a record does."""
        self._hurried = hurried and len(addresses) > 1
        self.address = ""  # that the last endpoint belongs to
        self.waits_until: float | None = None  # for a lookup or a race
        self.move_on_at = math.inf  # when the current attempt makes way for the next record
        self._resolver = resolver
        self._addresses = collections.deque(addresses)  # the next one first
        self._addresses.rotate(-(first % max(1, len(addresses))))
        self._probe = probe
        self._race: Race | None = None
        self._drained: str | None = None  # during a move, the address that ends each round
        self._name: Name | None = None
        self._records: collections.deque[str] = collections.deque()  # not tried in this round
        self._attempt: str | None = None  # the record whose handshake has no outcome yet

    @property
    def has_more_records(self) -> bool:
        return bool(self._records)

    def next_endpoint(self, now: float) -> str | None:
        """None if no address has a record, or if `waits_until` is set."""
        self.waits_until, self.move_on_at, self._attempt = None, math.inf, None
        if not self._records:
            self._next_address(now)
        if self._name is None or not self._records or not self._choose(self._records, now):
            return None
        record = self._attempt = self._records.popleft()
        if (self._records or self._hurried) and record not in self._name.failures:
            self.move_on_at = now + RECORD_PATIENCE
        self._name.failures[record] = (False, now)  # until it succeeds
        return record

    def succeeded(self) -> None:
        """The next connection starts with a new lookup."""
        if self._name is not None and self._attempt is not None:
            self._name.failures.pop(self._attempt, None)
            self._records.clear()
            self._drained = None
            self._attempt, self.move_on_at = None, math.inf

    def begin_move(self) -> None:
        """Calls are waiting, so whatever answers first is tried first, and `hurried`."""
        self._hurried = len(self._addresses) > 1
        self._drained = self._drained or self._addresses[-1]

    def end_race(self) -> None:
        if self._race is not None:
            self._race.close()
            self._race = None

    def stay(self) -> None:
        """The record accepts connections, so it gets the time to try every key."""
        self.move_on_at = math.inf

    def rejected(self, now: float) -> None:
        """As the last of the next round, this record gets the pause that its node asked for."""
        if self._name is not None and self._attempt is not None:
            self._name.failures[self._attempt] = (True, now)
            self._attempt, self.move_on_at = None, math.inf

    def _choose(self, queue: collections.deque[str], now: float) -> bool:
        """During a move, puts the first to answer at the front. False while that is unknown."""
        untried = list(itertools.takewhile(lambda one: one != self._drained, queue))
        if self._drained is None or len(untried) < 2:
            return True
        self._race = self._race or Race(untried, self._resolver, self._probe, now)
        winner = self._race.winner(now)
        if winner is None:
            self.waits_until = self._race.ends_at
            return False
        self.end_race()
        queue[0], queue[winner] = queue[winner], queue[0]
        return True

    def _next_address(self, now: float) -> None:
        for _ in range(len(self._addresses)):
            if not self._choose(self._addresses, now):
                return
            self.address = self._addresses[0]
            self._name = self._resolver.lookup(self.address, now)
            self.waits_until = self._name.wait_until(now)
            if self.waits_until is not None:
                for address in self._addresses:  # so that the waits for them overlap
                    self._resolver.lookup(address, now)
                return
            self._addresses.rotate(-1)
            self._records.extend(self._name.in_order())
            if self._records:
                return
