"""Leaves a node of release 0.3 or older, which says GOODBYE and acknowledges nothing. Pure."""

from __future__ import annotations

from .. import wire
from .channel import Channel

LEAVE_PATIENCE = 2.0  # seconds in which such a node answers what it has


class TimedGoodbye:
    """Keeps the session until its calls are answered or confirmed, or the node's time is up."""

    def __init__(self, session: Channel, now: float) -> None:
        self.ends_at = now + LEAVE_PATIENCE
        # With a table the routes say what still goes through this node, and in which order; a
        # worker has answers to give.
        self.may_send = session.settings.role != "client" or session.settings.table
        self._session = session

    def advance(self, now: float) -> bool:
        """Returns whether the session is over."""
        if now >= self.ends_at:
            return True
        outbox = self._session.outbox
        # A watch continues at the next node, so calls need not wait for its answer.
        if any(call.type != wire.WATCH_TYPE for call, _ in reversed(outbox.asks.sent.values())):
            return False
        if outbox.tells.unconfirmed:  # closing could discard them
            self.may_send = False
            self._session.confirm_tells(now)
        return not outbox.tells.unconfirmed
