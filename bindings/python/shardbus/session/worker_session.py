"""A worker's session: it also negotiates the `transfer` and `pressure` features."""

from __future__ import annotations

import msgpack

from .. import wire
from .paused_targets import PausedTargets
from .session import Session, Settings


class WorkerSession(Session):
    def __init__(self, settings: Settings) -> None:
        super().__init__(settings)
        self.paused = PausedTargets()

    def give_back(self) -> bool:
        self.paused.leaving = True
        self.paused.version += 1
        return super().give_back()

    def _hello(self) -> bytes:
        hello = msgpack.unpackb(super()._hello(), raw=False)
        hello[3]["features"].extend((wire.TRANSFER, wire.PRESSURE))
        return wire.pack(hello)

    def _lose(self, why: str) -> None:
        self.paused.replace(())
        super()._lose(why)

    def _take(self, envelope: wire.Envelope, now: float) -> None:
        if envelope.kind is wire.Kind.PRESSURE:
            self.paused.replace(envelope.value if self.state == "open" else ())
        elif envelope.kind is not wire.Kind.PART_ACK:
            Session._take(self, envelope, now)
            self.paused.version += envelope.kind is wire.Kind.CANCEL
        elif self.state == "open":
            self.handler.received(envelope)
