"""A worker's session: it also negotiates the `transfer` feature (TRANSFER.md)."""

from __future__ import annotations

import msgpack

from . import wire
from .session import Session


class WorkerSession(Session):
    def _hello(self) -> bytes:
        hello = msgpack.unpackb(super()._hello(), raw=False)
        hello[3]["features"].append(wire.TRANSFER)
        return wire.pack(hello)

    def _take(self, envelope: wire.Envelope, now: float) -> None:
        if envelope.kind is not wire.Kind.PART_ACK:
            Session._take(self, envelope, now)
        elif self.state == "open":
            self.handler.received(envelope)
