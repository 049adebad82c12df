"""What one turn of a durable entity changed and sent (DURABLE.md)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from .. import wire
from ..call import Call
from ..error_table import TooLarge

CHANGES_BYTES = 256 << 20
_ITEM_OVERHEAD = 64

Port = tuple[int, int]


class Changes:
    __slots__ = ("state", "events", "erase", "tells", "reminders", "replies", "effects",
                 "passivates", "view", "initial", "_size")

    def __init__(self) -> None:
        self.state: bytes | None = None
        self.erase = False
        self.view: bytes | None = None  # None: unchanged
        self.initial: bytes | None = None  # see Journal.initial
        # Most turns have none of these, so `add` makes the lists.
        self.events: Sequence[bytes] = ()
        self.tells: Sequence[Any] = ()
        self.reminders: Sequence[Any] = ()
        self.replies: Sequence[Any] = ()  # to the ports of other turns
        self.effects: Sequence[bytes] = ()  # EFFECT envelopes
        self.passivates = False
        self._size = _ITEM_OVERHEAD

    def reserve(self, size: int) -> None:
        """Call before adding an item, so that the handler gets the error."""
        total = self._size + size + _ITEM_OVERHEAD
        if total > CHANGES_BYTES:
            raise TooLarge(f"the state, events and messages of one handler have {total} bytes, "
                           f"limit {CHANGES_BYTES}; split the entity or the work")
        self._size = total

    def add(self, field: str, item: object, size: int) -> None:
        self.reserve(size)
        if not getattr(self, field):
            setattr(self, field, [])
        getattr(self, field).append(item)

    def add_tell(self, call: Call) -> None:
        head = (call.type, call.id, call.method, call.headers)
        self.add("tells", (*head, call.payload), len(wire.pack(head)) + len(call.payload))

    def put_tells_first(self, earlier: Changes) -> None:
        self.reserve(earlier._size)
        self.tells = [*earlier.tells, *self.tells]

    def encode(self, version: int) -> bytes | None:
        if self.initial is not None and not self.erase:
            return wire.pack((version, self.state, self.events, False, self.tells, self.reminders,
                              self.replies, self.view, self.initial))
        if self.view is not None and not self.erase:
            return wire.pack((version, self.state, self.events, False, self.tells, self.reminders,
                              self.replies, self.view))
        lists = self.events or self.tells or self.reminders or self.replies
        if self.state is None and not self.erase and not lists:
            return None
        return wire.pack((version, self.state, self.events, self.erase, self.tells, self.reminders,
                          self.replies))


class OlderOutput:
    """The part of a turn's changes that the tasks and callbacks of earlier turns have added."""

    __slots__ = ("place", "tells", "answers")

    def __init__(self, place: int) -> None:
        self.place = place  # how many earlier tells are waiting for a save
        self.tells: list[Call] = []
        self.answers: dict[Port, tuple[int, bytes]] = {}
