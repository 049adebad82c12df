"""Decides what follows a failed ZeroMQ handshake, and explains it (lib/wire/SECURITY.md).

A wrong server key looks like a lost connection. So every key is tried, then the node is asked for
its mechanism, and only if every key fails again after that answer are the keys to blame.
"""

from __future__ import annotations

import enum

import zmq

from .credentials import Credentials

FAILED = (zmq.EVENT_HANDSHAKE_FAILED_AUTH | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL
          | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL)
MECHANISM_MISMATCH = 0x11000002  # older versions of pyzmq have no name for it
NOT_ADMITTED = 400


class Next(enum.Enum):
    RETRY = enum.auto()  # the same endpoint, at once
    PROBE = enum.auto()  # for its mechanism
    REFUSED = enum.auto()  # `reason` says why
    BROKEN = enum.auto()  # keys are not the cause


class Handshake:
    """The attempts at one endpoint, until one succeeds or the cause is known."""

    def __init__(self, credentials: Credentials | None, endpoint: str) -> None:
        self.endpoint = endpoint
        self.reason = ""
        self._credentials = credentials
        self._server_key = b""  # of the current attempt
        self._client_key = ""
        self._failed: set[bytes] = set()  # server keys, in this round
        self._probed = False

    def configure(self, socket: zmq.Socket[bytes]) -> None:
        """Gives a new socket the keys of the next attempt."""
        if self._credentials is not None:
            self._server_key = self._untried(self._credentials)[0]
            self._client_key = self._credentials.public_key
            self._credentials.configure(socket, self._server_key)

    def succeeded(self) -> None:
        if self._credentials is not None:
            self._credentials.accepted(self.endpoint, self._server_key)

    def failed(self, event: int, value: int) -> Next:
        """Takes an event of the socket's monitor."""
        keys = self._credentials
        if event == zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL and value == MECHANISM_MISMATCH:
            return self._mismatch()
        if keys is None:
            return Next.PROBE
        if event == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
            return self._not_admitted(keys, value)
        if not self._failed:
            keys.read_again()
        self._failed.add(self._server_key)
        if self._untried(keys):
            return Next.RETRY
        if not self._probed:
            return Next.PROBE
        return self._refused(f"wrong server key: the node's key is not in {keys.server_path}; "
                             "copy its public certificate there")

    def probed(self, mechanism: bytes) -> Next:
        if mechanism not in (b"CURVE", b"NULL"):
            return Next.BROKEN
        if (mechanism == b"CURVE") != (self._credentials is not None):
            return self._mismatch()
        if self._credentials is None:
            return Next.BROKEN
        self._probed = True
        self._failed.clear()
        return Next.RETRY

    def _untried(self, keys: Credentials) -> list[bytes]:
        return [key for key in keys.server_keys(self.endpoint) if key not in self._failed]

    def _not_admitted(self, keys: Credentials, status: int) -> Next:
        self.succeeded()  # as far as the server key goes
        keys.read_again()
        if keys.public_key != self._client_key and self._untried(keys):
            return Next.RETRY
        if status != NOT_ADMITTED:
            return self._refused(f"the node could not check the client key (status {status}); "
                                 "see its log")
        return self._refused(f"the node does not admit the client key {self._client_key} "
                             f"({keys.client_file}); add it to the access file and reload")

    def _mismatch(self) -> Next:
        if self._credentials is None:
            return self._refused("the node requires a key; set client_key and server_key")
        return self._refused("the node has no key; give it a node_key, or connect without "
                             "client_key and server_key")

    def _refused(self, reason: str) -> Next:
        self.reason = f"authentication failed: {reason} (at {self.endpoint})"
        return Next.REFUSED
