"""The committed events of an entity, read through watches of pages (lib/wire/EVENTS.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .. import checks, wire
from ..committed_event import CommittedEvent
from ..error_table import DecodeFailed, InvalidArgument, Malformed
from ..event_reader import EventReader
from ..values.packing import unpack
from .watch import AsyncWatch, NextValue, Watch


def position(what: str, given: object) -> str | None:
    if isinstance(given, int) and not isinstance(given, bool):
        return str(int(given))
    if given is not None and not isinstance(given, str):
        raise InvalidArgument(f"`{what}` is {given!r:.80}; give a revision, an event's cursor, "
                              "\"oldest\" or \"now\"")
    return None if given is None else checks.text(what, given, 0, wire.PAYLOAD_BYTES)


def _packed_events(page: bytes) -> list[CommittedEvent]:
    try:
        rows = [wire.as_list(row, 5) for row in wire.as_list(wire.as_list(unpack(page), 2)[1], 0)]
        return [CommittedEvent(revision, wire.as_bytes(data, len(page)), cursor, time_ms, version)
                for revision, cursor, time_ms, version, data, *_ in rows]
    except (DecodeFailed, wire.Malformed, wire.TooLarge) as error:
        raise Malformed(f"the node's page of events is unreadable: {error}") from None


def decode_page(reader: EventReader, page: bytes) -> list[CommittedEvent]:
    return [reader.item(packed) for packed in _packed_events(page)]


class _NextEvent(NextValue):
    """Its value is the rest of a page, in reverse. An empty page counts as no value."""

    noun = "follower"
    late = "no event within {} s; the follower is still open"

    def received(self, value: bytes | None) -> bool:
        try:
            return super().received(None if value is None else _packed_events(value)[::-1] or None)
        except Malformed as error:
            self.ended(error)
            return False

    def take(self, timeout: float | None) -> Any:
        with self._lock:
            # The rest stays in place, where an exception from a signal handler cannot drop it.
            if self._error is None and self._value is not None and len(self._value) > 1:
                return self._value.pop()
            return super().take(timeout)[0]


class _NextPage(NextValue):
    late = "the events did not come within {} s; read them again"


class HistoryRead(Watch):
    _holder = _NextPage


class Follower(Watch):
    """A `Watch` that yields every event, as a `CommittedEvent`, and holds one page at most.

    It stays usable after a Timeout. After DecodeFailed, it goes on with the next event.
    """

    _holder = _NextEvent

    if TYPE_CHECKING:
        def next(self, timeout: float | None = None) -> CommittedEvent: ...
        async def next_async(self, timeout: float | None = None) -> CommittedEvent: ...
        def __iter__(self) -> Follower: ...
        def __next__(self) -> CommittedEvent: ...
        async def __anext__(self) -> CommittedEvent: ...


class AsyncFollower(AsyncWatch):
    """The same for asyncio: `async for item in follower`, or `await follower.next()`."""

    _holder = _NextEvent

    if TYPE_CHECKING:
        async def next(self, timeout: float | None = None) -> CommittedEvent: ...
        async def __anext__(self) -> CommittedEvent: ...
