"""Decides when to try again after a node rejects the handshake. Pure."""

from __future__ import annotations

from collections.abc import Iterable

RECONNECT_PAUSE = 0.1
MOVING_PAUSE = 1.0  # the most that one node's rejection keeps a drained session from the others
KEY_PAUSES = (0.5, 1.0, 2.0, 5.0)  # after each round of addresses in which a key was refused


class Rejections:
    """Another node may accept us at once, whatever one of them objects to."""

    def __init__(self, addresses: Iterable[str]) -> None:
        self.final = False  # every address has rejected us permanently since the last session
        self.moving = False  # the last session was drained, so calls are waiting for the next
        self._untried = 0  # addresses that the move may still go on to without a pause
        self._addresses = set(addresses)
        self._permanent: set[str] = set()
        self._this_round: set[str] = set()
        self._had_session = False
        self._rounds = 0  # since the last session
        self._others_silent = False  # while one address refuses our key

    @property
    def key_pause(self) -> float:
        return KEY_PAUSES[min(self._rounds, len(KEY_PAUSES) - 1)]

    def begin_move(self) -> None:
        self.moving, self._untried, self._had_session = True, len(self._addresses) - 1, True

    def short_pause(self, more_records: bool = False) -> float:
        """Returns the seconds until the next attempt. A move pauses only between rounds."""
        if self.moving and (more_records or self._untried > 0):
            self._untried -= not more_records
            return 0.0
        self._untried = len(self._addresses) - 1
        return RECONNECT_PAUSE

    def session_opened(self) -> None:
        self.moving = False
        self.final, self._had_session = False, True
        self._rounds, self._others_silent = 0, False
        self._this_round.clear()
        self._permanent.clear()

    def add(self, address: str, permanent: bool, pause: float,
            unauthorised: bool = False) -> tuple[float, str]:
        """Returns the seconds until the next attempt, and what happens next, for the log.

        Nodes share their access rules, so `unauthorised` does not wait for those that are down.
        """
        # A second rejection in one round means that the other addresses do not answer at all.
        repeated = address in self._this_round
        self._others_silent = unauthorised and (repeated or self._others_silent)
        if permanent:
            self._permanent.add(address)
        else:
            self._permanent.discard(address)
        self.final = self._permanent >= self._addresses or self._others_silent
        if self.final and not self._had_session:
            self._rounds += 1
            return pause, "no address is left"  # `connect` gives up now
        if len(self._addresses) <= 1:
            self._rounds += 1
            return pause, f"trying again in {pause:g} s"
        self._this_round.add(address)
        if not repeated and len(self._this_round) < len(self._addresses):
            return self.short_pause(), "going on with the next address"
        self._this_round.clear()
        self._rounds += 1
        if self.moving and not self.final:
            pause = min(pause, MOVING_PAUSE)
        return pause, f"going on with the next address in {pause:g} s"
