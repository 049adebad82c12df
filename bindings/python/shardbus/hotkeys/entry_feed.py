"""Keeps one cached reply up to date with a watch."""

from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, cast

from ..call import Call
from ..errors import ShardbusError
from ..session.link import Link
from ..session.watch_feed import WatchFeed
from .reply_store import ReadKey

if TYPE_CHECKING:
    from .flights import Flights


class EntryFeed:
    """It starts after the ask that filled the entry, because only an ask queues behind tells."""

    def __init__(self, flights: Flights, key: ReadKey) -> None:
        self._flights = weakref.ref(flights)  # the watch must end with its cache
        self._key = key
        self._feed = WatchFeed(cast(Link, key.link), Call(*key.address, key.method, key.payload))

    def start(self) -> None:
        self._feed.request(self)

    def close(self) -> None:
        self._feed.close()

    @property
    def connected(self) -> bool:
        """An ask that has not been sent yet does not fail with the connection."""
        return self._feed.link.session.state == "open"

    def received(self, value: bytes | None) -> bool:
        flights = self._flights()
        return flights is not None and (value is None or flights.refresh(self._key, self, value))

    def interrupted(self) -> bool:
        flights = self._flights()
        return flights is not None and flights.refresh(self._key, self, None)

    def ended(self, error: ShardbusError) -> None:
        self.interrupted()
