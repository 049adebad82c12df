"""Finds out which of several addresses answers first, without blocking."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import zmq

from .mechanism_probe import MechanismProbe
from .resolver import Resolver

PROBE_PATIENCE = 1.0


class Race:
    """Only orders the attempts. It reads ZMTP greetings, so it opens no session anywhere."""

    def __init__(self, addresses: Sequence[str], resolver: Resolver,
                 probe: Callable[[str], MechanismProbe], now: float) -> None:
        self.ends_at = now + PROBE_PATIENCE
        self._names = [resolver.lookup(address, now) for address in addresses]
        self._probe = probe
        self._probes: dict[str, MechanismProbe] = {}
        self._results: dict[str, bytes | None] = {}

    def winner(self, now: float) -> int | None:
        """Returns the index of one that has answered or is the last to fail. None: ask again."""
        pending = []
        for index, name in enumerate(self._names):
            results = [self._result(record) for record in name.records]
            if any(results):
                return index
            if None in results or name.started is not None:
                pending.append(index)
        return None if len(pending) > 1 and now < self.ends_at else min(pending, default=0)

    def close(self) -> None:
        while self._probes:
            self._probes.popitem()[1].close()

    def _result(self, record: str) -> bytes | None:
        if record not in self._results:
            try:
                self._probes[record] = self._probe(record)
            except zmq.ZMQError:  # the attempt to connect will report it
                self._results[record] = b""
        if record in self._probes:
            self._results[record] = self._probes[record].result()
            if self._results[record] is not None:
                self._probes.pop(record).close()
        return self._results[record]
