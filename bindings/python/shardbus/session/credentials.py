"""The keys of one client or worker, kept up to date with their files."""

from __future__ import annotations

import contextlib
import logging
import os
from typing import Union

import zmq

from ..error_table import ConfigMismatch, InvalidArgument
from . import certificates

LOG = logging.getLogger("shardbus")

KeyPath = Union[str, "os.PathLike[str]", None]
MAX_ENDPOINTS = 1024


class Credentials:
    """Belongs to the link's thread once it is made."""

    def __init__(self, client_key: KeyPath, server_key: KeyPath) -> None:
        self.client_file = certificates.checked_path("client_key", client_key)
        self.server_path = certificates.checked_path("server_key", server_key)
        self._own = certificates.read_client_key(self.client_file)
        self._servers = certificates.read_server_keys(self.server_path)
        self._accepted: dict[str, bytes] = {}  # the server key of each endpoint, newest last
        self._problems: list[str] = []
        with contextlib.suppress(OSError):
            if os.name == "posix" and os.stat(self.client_file).st_mode & 0o004:
                LOG.warning("client_key %s is readable by all users; chmod 600 it",
                            self.client_file)

    def __repr__(self) -> str:
        return f"Credentials({self.client_file!r}, {self.server_path!r})"

    @property
    def public_key(self) -> str:
        return self._own.public.decode()

    def server_keys(self, endpoint: str) -> list[bytes]:
        """Returns all of them, the most likely first: each miss is a refusal in the node's log."""
        likely = self._accepted.get(endpoint) or next(reversed(self._accepted.values()), None)
        return sorted(self._servers, key=lambda key: key != likely)

    def accepted(self, endpoint: str, server_key: bytes) -> None:
        self._accepted.pop(endpoint, None)
        self._accepted[endpoint] = server_key
        if len(self._accepted) > MAX_ENDPOINTS:
            del self._accepted[next(iter(self._accepted))]

    def configure(self, socket: zmq.Socket[bytes], server_key: bytes) -> None:
        socket.setsockopt(zmq.CURVE_PUBLICKEY, self._own.public)
        socket.setsockopt(zmq.CURVE_SECRETKEY, self._own.secret)
        socket.setsockopt(zmq.CURVE_SERVERKEY, server_key)

    def read_again(self) -> None:
        """A file that has become invalid, or is half written, keeps its previous keys."""
        problems = []
        try:
            self._own = certificates.read_client_key(self.client_file)
        except InvalidArgument as error:
            problems.append(error.text)
        try:
            self._servers = certificates.read_server_keys(self.server_path)
        except InvalidArgument as error:
            problems.append(error.text)
        for problem in problems:
            if problem not in self._problems:
                LOG.warning("keeping the previous keys: %s", problem)
        self._problems = problems


def credentials(client_key: KeyPath, server_key: KeyPath) -> Credentials | None:
    """None without keys. Raises InvalidArgument, or ConfigMismatch if libzmq lacks CURVE."""
    if client_key in (None, "") and server_key in (None, ""):
        return None
    for missing, value in (("client_key", client_key), ("server_key", server_key)):
        if value in (None, ""):
            raise InvalidArgument(f"{missing} is missing: give both client_key (the client's "
                                  "NAME.key_secret) and server_key (the nodes' NAME.key)")
    if not zmq.has("curve"):
        raise ConfigMismatch("pyzmq's libzmq was built without CURVE; install a build with it")
    return Credentials(client_key, server_key)
