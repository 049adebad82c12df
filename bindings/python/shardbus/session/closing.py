"""A session from DRAIN to DONE (lib/wire/CLOSE.md). Pure."""

from __future__ import annotations

import logging
from collections.abc import Callable

from .. import wire
from ..error_table import UnknownOutcome
from ..errors import error_from_code
from ..wire import Kind
from ..wire.bodies import StopLosses
from .channel import ANSWERS, Channel

LOG = logging.getLogger("shardbus")


class ClosingSession(Channel):
    """Sends FIN behind all that `drained` has sent, and keeps its asks open without a time limit.

    It calls `changed` when `holds_calls` turns false, and when it ends. A stopping worker passes
    `given_back`, because the GOODBYE that answers its OFFER may still come.
    """

    def __init__(self, drained: Channel, changed: Callable[[float], None],
                 given_back: Callable[[StopLosses | None], None] | None) -> None:
        super().__init__(drained.settings, drained.counters)
        self.holds_calls = True  # a call through another node could overtake those of this session
        self.changed = changed
        self._given_back = given_back
        self._continue_from(drained)
        if self.settings.role == "worker" and self._asks.sent:
            # Only their replies can follow, so the open asks are the bound.
            self.send(wire.envelope(Kind.CREDIT, wire.MAX_INTEGER, wire.MAX_INTEGER))
        self.send(wire.envelope(Kind.FIN))

    @property
    def owes_word(self) -> bool:
        return self.holds_calls and super().owes_word

    def responsive(self, now: float) -> bool:
        """No tell may be given up while a session is closing. Silence ends the session."""
        return self.state == "open"

    def tick(self, now: float) -> None:
        slept, self._ticked_at = now - self._ticked_at, now
        if not self._keep_alive(now, slept):
            self._lose("the node is silent", now)
        self._asks.expire(now, None)

    def flush(self, now: float) -> None:
        """Nothing waits for credit here."""

    def disconnected(self, now: float) -> None:
        self._lose("the connection broke", now)

    def stop(self, why: str = "stopped") -> None:
        self.send(wire.envelope(Kind.GOODBYE))
        self.state = "stopped"
        self._asks.fail_all(self._asks.sent, UnknownOutcome, why)

    def _take(self, envelope: wire.Envelope, now: float) -> None:
        kind, value = envelope.kind, envelope.value
        if kind in ANSWERS:
            self._take_answer(envelope)
        elif kind is Kind.PING:
            self.send(wire.envelope(Kind.PONG))
        elif kind is Kind.PONG:
            self._take_pong()
        elif kind in (Kind.FIN_ACK, Kind.DONE) and self.state == "open":
            self._tells.confirm(self._tells.total)
            if kind is Kind.DONE:
                self.stop(f"{self.peer} closed the session without an answer")
            self._release_calls(now)
        elif kind is Kind.GOODBYE and self._given_back is not None:
            self._given_back(value)
        elif kind is Kind.GOODBYE:
            self._lose("the node said goodbye", now)
        elif kind is Kind.NO_SESSION:
            self._lose(str(error_from_code(value.code, value.text)), now)

    def _take_invokes(self, invokes: wire.Invokes) -> None:
        LOG.warning("%s sent %d turn(s) after DRAIN; they do not run", self.peer, len(invokes))

    def _lose(self, why: str, now: float) -> None:
        if self.state == "open":
            self.state = "closed"
            self.counters["sessions_lost"] += 1
            LOG.info("closing session with %s lost: %s", self.peer, why)
            self.outbox.session_lost(why)
            self._release_calls(now)

    def _release_calls(self, now: float) -> None:
        self.holds_calls = False
        self.changed(now)
