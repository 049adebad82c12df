"""The system under load: one broker and one Python worker, on a database of their own."""

import pathlib
import sys
from collections.abc import Iterable

from cluster import PATIENT, Cluster
from ports import free_port

THREADS, PATIENCE = 4, 120


class Desks(Cluster):
    def open(self, url: str, deadline: float) -> None:
        self.gateway_port = free_port()
        self.add("a", "--store", url, "--gateway-listen", f"127.0.0.1:{self.gateway_port}",
                 "--gateway-call-timeout", f"{deadline * 1000:.0f}ms", *PATIENT)
        self._worker = self.spawn(
            sys.executable, pathlib.Path(__file__).with_name("desk_worker.py"), self.address,
            str(THREADS))
        self.wait(types=["desk"])

    def pace(self, seconds: float) -> int:
        """Sets the handler's time. Returns how often it has run."""
        self._worker.write(seconds)
        return int(self._worker.line())

    def ask_all(self, method: str, calls: Iterable[tuple[object, object]]) -> list:
        """Takes ids with their payloads. It asks in batches, which cannot overload the node."""
        left, replies = list(calls), []
        for first in range(0, len(left), 100):
            asks = [self.client.entity("desk", str(desk)).ask_future(method, payload, PATIENCE)
                    for desk, payload in left[first:first + 100]]
            replies += [ask.result() for ask in asks]
        return replies

    def total(self, entities: int) -> int:
        return sum(self.ask_all("count", ((desk, None) for desk in range(entities))))
