"""A distant link on one machine."""

import collections
import select
import socket
import time

from proxy import Connection, Proxy


class DelayingProxy(Proxy):
    """Delays each direction by at least `seconds`. It reads on meanwhile, as a network would."""

    def __init__(self, address: str, seconds: float) -> None:
        self._seconds = seconds
        super().__init__(int(address.rpartition(":")[2]))

    def _copy(self, connection: Connection, source: socket.socket, sink: socket.socket) -> None:
        travelling: collections.deque[tuple[float, bytes]] = collections.deque()
        sources = [source]
        while sources or travelling:
            wait = max(0, travelling[0][0] - time.monotonic()) if travelling else None
            if select.select(sources, [], [], wait)[0]:  # poll would round up to milliseconds
                if data := source.recv(1 << 16):
                    travelling.append((time.monotonic() + self._seconds, data))
                else:
                    sources = []
            while travelling and travelling[0][0] <= time.monotonic():
                sink.sendall(travelling.popleft()[1])
