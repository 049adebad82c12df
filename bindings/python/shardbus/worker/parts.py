"""The data of a turn that travels in parts (DURABLE.md and TRANSFER.md)."""

from __future__ import annotations

import collections
from collections.abc import Callable
from typing import cast

from .. import wire
from ..session.session import Session

PART_BYTES = 128 << 10
WINDOW_BYTES = 1 << 20  # a PING waits behind at most this much
ACK_BYTES = 64 << 10
INLINE_STATE_BYTES = 4096


class Parts:
    def __init__(self, session: Session) -> None:
        self._session = session
        self.received: dict[int, bytearray] = {}  # by turn
        self.progress = 0  # grows while the node takes states; any thread may read it
        self._states: collections.deque[tuple[int, memoryview, Callable[[], None]]]
        self._states = collections.deque()
        self._sent = self._acknowledged = self._taken = self._confirmed = 0  # bytes

    def clear(self) -> None:
        self.received.clear()
        self._states.clear()
        self._sent = self._acknowledged = self._taken = self._confirmed = 0

    def add(self, part: wire.Part) -> None:
        welcome = self._session.welcome
        paced = welcome is not None and welcome.transfer
        if paced and not part.data:  # the node has withdrawn the turn
            self.received.pop(part.turn, None)
            return
        self.received.setdefault(part.turn, bytearray()).extend(part.data)
        self._taken += len(part.data)
        if paced and self._taken - self._confirmed >= ACK_BYTES:
            self._confirmed = self._taken
            self._session.send(wire.envelope(wire.Kind.PART_ACK, self._taken))

    def complete(self, request: wire.TurnRequest) -> wire.TurnRequest:
        data = self.received.pop(request.turn, None)
        if data is None:
            return request
        data.extend(request.state or b"")
        return request._replace(state=cast(bytes, data))  # only unpacked, so it needs no copy

    def send_excess(self, turn: int, data: bytes) -> bytes:
        """Sends at once, since a durable turn's report must keep its place. Returns the rest."""
        limit, start = self._session.payload_limit, 0
        while len(data) - start > limit:
            self._send(turn, data[start:start + limit])
            start += limit
        return data[start:]

    def send_state(self, turn: int, state: bytes, sent: Callable[[], None]) -> None:
        """Sends all of it as the window allows, and then calls `sent`."""
        self._states.append((turn, memoryview(state), sent))
        self._pump()

    def acknowledged(self, total: int) -> None:
        self._acknowledged = max(self._acknowledged, total)
        self._pump()

    @property
    def backed_up(self) -> bool:
        return bool(self._states)

    def _pump(self) -> None:
        while self._states and self._sent - self._acknowledged < WINDOW_BYTES:
            turn, rest, sent = self._states.popleft()
            self._send(turn, bytes(rest[:PART_BYTES]))
            self.progress += 1
            if len(rest) > PART_BYTES:
                self._states.appendleft((turn, rest[PART_BYTES:], sent))
            else:
                sent()

    def _send(self, turn: int, data: bytes) -> None:
        self._sent += len(data)
        self._session.send(wire.envelope(wire.Kind.PART, turn, data))
