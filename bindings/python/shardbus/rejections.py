"""Decides when to try again after a node rejects the handshake. Pure."""

from __future__ import annotations

from collections.abc import Iterable

RECONNECT_PAUSE = 0.1


class Rejections:
    """Another node may accept us at once, whatever one of them objects to."""

    def __init__(self, addresses: Iterable[str]) -> None:
        self.final = False  # every address has rejected us permanently since the last session
        self._addresses = set(addresses)
        self._permanent: set[str] = set()
        self._this_round: set[str] = set()
        self._had_session = False

    def session_opened(self) -> None:
        self.final, self._had_session = False, True
        self._this_round.clear()
        self._permanent.clear()

    def add(self, address: str, permanent: bool, pause: float) -> tuple[float, str]:
        """Returns the seconds until the next attempt, and what happens next, for the log."""
        if permanent:
            self._permanent.add(address)
        else:
            self._permanent.discard(address)
        self.final = self._permanent >= self._addresses
        if self.final and not self._had_session:
            return pause, "no address is left"  # `connect` gives up now
        if len(self._addresses) <= 1:
            return pause, f"trying again in {pause:g} s"
        # A second rejection in one round means that the other addresses do not answer at all.
        repeated = address in self._this_round
        self._this_round.add(address)
        if not repeated and len(self._this_round) < len(self._addresses):
            return RECONNECT_PAUSE, "going on with the next address"
        self._this_round.clear()
        return pause, f"going on with the next address in {pause:g} s"
