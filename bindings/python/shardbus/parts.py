"""The data of a turn that exceeds the payload limit (DURABLE.md)."""

from __future__ import annotations

from . import wire
from .session import Session


class Parts:
    def __init__(self, session: Session) -> None:
        self._session = session
        self.received: dict[int, list[bytes]] = {}  # by turn

    def add(self, part: wire.Part) -> None:
        self.received.setdefault(part.turn, []).append(part.data)

    def complete(self, request: wire.TurnRequest) -> wire.TurnRequest:
        parts = self.received.pop(request.turn, None)
        if parts is None:
            return request
        return request._replace(state=b"".join([*parts, request.state or b""]))

    def send_excess(self, turn: int, data: bytes) -> bytes:
        """Returns the rest, which goes into the report."""
        welcome = self._session.welcome
        limit, start = welcome.payload_bytes if welcome else wire.PAYLOAD_BYTES, 0
        while len(data) - start > limit:
            self._session.send(wire.envelope(wire.Kind.PART, turn, data[start:start + limit]))
            start += limit
        return data[start:]
