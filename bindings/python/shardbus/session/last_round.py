"""The search of a last host that stops between two nodes (lib/wire/CLOSE.md). Pure."""

from __future__ import annotations

from collections.abc import Iterable


class LastRound:
    """Lasts until each address has failed an attempt that began after the stop."""

    def __init__(self, addresses: Iterable[str] = ()) -> None:
        self._failures = dict.fromkeys(addresses, 0)
        self._attempt: str | None = None

    @property
    def open(self) -> bool:
        # A name without records gets no attempt, but three of another span a whole round.
        return 0 in self._failures.values() and max(self._failures.values()) < 3

    def attempt_began(self, address: str, more_records: bool) -> None:
        self._attempt = None if more_records else address

    def attempt_failed(self) -> None:
        if self._attempt is not None:
            self._failures[self._attempt] = self._failures.get(self._attempt, 0) + 1
            self._attempt = None
