"""Chooses where a session connects next: each record of each of its addresses in turn."""

from __future__ import annotations

import collections
import math
from collections.abc import Sequence

from .resolver import Name, Resolver
from .session import HELLO_INTERVAL

# Seconds for a record's first attempt if others are left. The session wakes the link at that time.
RECORD_PATIENCE = HELLO_INTERVAL


class Dialer:
    def __init__(self, resolver: Resolver, addresses: Sequence[str], first: int,
                 hurried: bool = False) -> None:
        """With `hurried`, an address that takes no connection makes way as a record does."""
        self._hurried = hurried and len(addresses) > 1
        self.address = ""  # that the last endpoint belongs to
        self.waits_until: float | None = None  # for a lookup
        self.move_on_at = math.inf  # when the current attempt makes way for the next record
        self._resolver = resolver
        self._addresses = addresses
        self._index = first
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
        if self._name is None or not self._records:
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
            self._attempt, self.move_on_at = None, math.inf

    def hurry(self) -> None:
        """Makes all later attempts `hurried`."""
        self._hurried = len(self._addresses) > 1

    def stay(self) -> None:
        """The record accepts connections, so it gets the time to try every key."""
        self.move_on_at = math.inf

    def rejected(self, now: float) -> None:
        """As the last of the next round, this record gets the pause that its node asked for."""
        if self._name is not None and self._attempt is not None:
            self._name.failures[self._attempt] = (True, now)
            self._attempt, self.move_on_at = None, math.inf

    def _next_address(self, now: float) -> None:
        for _ in self._addresses:
            self.address = self._addresses[self._index % len(self._addresses)]
            self._name = self._resolver.lookup(self.address, now)
            self.waits_until = self._name.wait_until(now)
            if self.waits_until is not None:
                for address in self._addresses:  # so that the waits for them overlap
                    self._resolver.lookup(address, now)
                return
            self._index += 1
            self._records.extend(self._name.in_order())
            if self._records:
                return
