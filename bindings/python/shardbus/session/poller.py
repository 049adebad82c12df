"""Waits for ZeroMQ sockets through one descriptor, which an event loop can watch too."""

from __future__ import annotations

import contextlib
import os
import selectors
import socket
import threading
from typing import Any

import zmq

_EVENTS, _POLLIN = int(zmq.EVENTS), int(zmq.POLLIN)


def is_readable(one: Any) -> bool:
    return bool(one.getsockopt(_EVENTS) & _POLLIN)


class Poller:
    """It never blocks inside libzmq, so it also works where gevent has replaced threads.

    A socket's descriptor only announces changes, and any use of the socket may swallow one. So
    whoever sends on a socket adds it to `used`, and nobody waits while `has_input` is true.
    """

    def __init__(self) -> None:
        self.used: set[Any] = set()
        self._pid = os.getpid()
        self._selector = selectors.DefaultSelector()
        self._wake_in, self._wake_out = socket.socketpair()
        self._wake_in.setblocking(False)
        self._wake_out.setblocking(False)
        self._selector.register(self._wake_in, selectors.EVENT_READ)
        # Only epoll and kqueue have one.
        self.descriptor: int | None = getattr(self._selector, "fileno", lambda: None)()

    def register(self, one: Any) -> None:
        self._selector.register(one.getsockopt(zmq.FD), selectors.EVENT_READ, one)
        self.used.add(one)

    def unregister(self, one: Any) -> None:
        self._selector.unregister(one.getsockopt(zmq.FD))
        self.used.discard(one)

    def wake(self) -> None:
        """Ends a `poll`. Any thread may call it."""
        with contextlib.suppress(OSError):  # full, so it wakes up anyway
            self._wake_out.send(b"w")

    def poll(self, seconds: float | None) -> set[Any]:
        """Returns the sockets that may have input. Unless drained, they go back to `used`."""
        ready, self.used = self.used, set()
        if seconds is None:
            return ready
        events = self._selector.select(seconds)
        if self._pid != os.getpid():
            # Unlike a thread, a greenlet survives a fork. It must leave the sockets to the parent.
            self._selector.close()
            threading.Event().wait()
        for key, _ in events:
            if key.data is not None:
                ready.add(key.data)
            else:
                with contextlib.suppress(BlockingIOError):
                    self._wake_in.recv(4096)
        return ready

    def has_input(self) -> bool:
        if self.used:
            self.used = set(filter(is_readable, self.used))
        return bool(self.used)

    def close(self) -> None:
        self._selector.close()
        self._wake_in.close()
        self._wake_out.close()
