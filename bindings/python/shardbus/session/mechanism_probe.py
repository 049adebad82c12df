"""Asks an endpoint for its security mechanism, without blocking (lib/wire/SECURITY.md)."""

from __future__ import annotations

import contextlib

import zmq

from .poller import Poller

GREETING_START = b"\xff" + bytes(8) + b"\x7f\x03"
MECHANISM = slice(12, 32)


class MechanismProbe:
    """A STREAM socket, so that the endpoint means what it means to the session's socket."""

    def __init__(self, context: zmq.Context[zmq.Socket[bytes]], poller: Poller,
                 endpoint: str) -> None:
        self._poller = poller
        self._received = b""
        self._connected = False
        self._socket = context.socket(zmq.STREAM)
        self._socket.setsockopt(zmq.LINGER, 0)
        self._socket.setsockopt(zmq.IPV6, "[" in endpoint)
        self._monitor = self._socket.get_monitor_socket(
            zmq.EVENT_CLOSED | zmq.EVENT_CONNECT_RETRIED)
        poller.register(self._socket)
        poller.register(self._monitor)
        try:
            self._socket.connect(endpoint)
        except zmq.ZMQError:
            self.close()
            raise

    def result(self) -> bytes | None:
        """None while it is unknown; empty if the endpoint is closed or does not speak ZMTP 3."""
        failed = self._monitor.poll(0)  # first, so that an answer before the failure is not missed
        while len(self._received) < MECHANISM.stop and self._socket.poll(0):
            peer, data = self._socket.recv_multipart()
            if not self._connected:
                self._connected = True
                with contextlib.suppress(zmq.ZMQError):  # closed already, which is reported next
                    self._socket.send_multipart([peer, GREETING_START], zmq.DONTWAIT)
            elif not data:
                return b""
            self._received += data
        if self._received[:1] not in (b"", GREETING_START[:1]):
            return b""
        if len(self._received) >= MECHANISM.stop:
            return self._received[MECHANISM].rstrip(b"\0")
        return b"" if failed else None

    def close(self) -> None:
        self._poller.unregister(self._socket)
        self._poller.unregister(self._monitor)
        self._socket.disable_monitor()
        self._monitor.close()
        self._socket.close()
