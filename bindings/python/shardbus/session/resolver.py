"""Resolves host names on threads of their own.

libzmq would resolve on its one I/O thread, where a stalled lookup stops every connection, and would
use only the first record. It therefore gets only literal addresses.
"""

from __future__ import annotations

import functools
import logging
import math
import socket
import threading
from collections.abc import Callable

from .. import clock
from ..error_table import BadAddress
from . import addresses

LOG = logging.getLogger("shardbus")

LOOKUP_PATIENCE = 0.25  # seconds before other addresses, or the last known records, are tried
FRESH_SECONDS = 0.5  # a result is reused this long, so that reconnecting does not flood DNS
MAX_NAMES = 1024  # nodes come and go, and so do the names that they advertise


class Name:
    """What is known about one address. Its records are endpoints with a literal host."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.records: list[str] = []
        self.problem = ""  # why the last lookup gave no records
        self.started: float | None = None  # of the lookup that is running
        self.fresh_until = -math.inf
        self.failures: dict[str, tuple[bool, float]] = {}  # by record: rejected us, and when
        try:
            normal = addresses.listed(address)
            if addresses.is_literal(addresses.split(address)[0]):
                self.records, self.fresh_until = list(normal), math.inf
        except BadAddress as error:  # advertised by a node
            self.problem, self.fresh_until = error.text, math.inf

    def in_order(self) -> list[str]:
        """Records that have not failed come first, and those that rejected the handshake last."""
        return sorted(self.records, key=lambda one: self.failures.get(one, (False, -math.inf)))

    def wait_until(self, now: float) -> float | None:
        """Returns how long the running lookup is worth waiting for, if at all."""
        if self.started is None or now >= self.started + LOOKUP_PATIENCE:
            return None
        return self.started + LOOKUP_PATIENCE


class Resolver:
    """Belongs to a link's thread, to which `post` hands the results. One lookup per address."""

    def __init__(self, post: Callable[[Callable[[], None]], None]) -> None:
        self._post = post
        self._names: dict[str, Name] = {}

    def lookup(self, address: str, now: float) -> Name:
        """Never blocks. Starts a lookup unless one is running or its result is fresh."""
        name = self._names.pop(address, None) or Name(address)
        self._names[address] = name
        if len(self._names) > MAX_NAMES:
            del self._names[next(iter(self._names))]
        if name.started is None and now >= name.fresh_until:
            name.started = now
            try:
                threading.Thread(target=self._resolve, args=(name,), name="shardbus-resolve",
                                 daemon=True).start()
            except RuntimeError as error:  # out of threads, or the interpreter is exiting
                self._finish(name, None, str(error))
        return name

    def describe(self, address: str) -> str:
        """Returns the address, with the reason if it could not be resolved. Thread-safe."""
        name = self._names.get(address)
        if name is None or name.records:
            return address
        return f"{address} ({name.problem or 'the name lookup has not finished'})"

    def _resolve(self, name: Name) -> None:
        records: list[str] | None
        try:
            records, problem = _records_of(name.address), ""
        except (OSError, ValueError) as error:
            unknown = isinstance(error, socket.gaierror) and error.errno == socket.EAI_NONAME
            records, problem = [] if unknown else None, f"cannot resolve the name: {error}"
        self._post(functools.partial(self._finish, name, records, problem))

    @staticmethod
    def _finish(name: Name, records: list[str] | None, problem: str) -> None:
        """Without `records`, the resolver failed rather than answered: the old ones stay."""
        if problem and problem != name.problem:
            LOG.warning("%s: %s", name.address, problem)
        name.started, name.problem = None, problem
        name.fresh_until = clock.now() + FRESH_SECONDS
        if records is not None:
            name.records = records
            name.failures = {one: name.failures[one] for one in records if one in name.failures}


def _records_of(address: str) -> list[str]:
    """IPv4 comes first, because that is where nodes listen by default."""
    (host, port), source = addresses.split(address), addresses.source_of(address)
    found = socket.getaddrinfo(host, port, socket.AF_UNSPEC, socket.SOCK_STREAM)
    records = []
    for _, _, _, _, where in sorted(found, key=lambda one: one[0] != socket.AF_INET):
        literal = str(where[0])
        if len(where) == 4 and where[3] and "%" not in literal:
            literal += f"%{where[3]}"
        records.append(addresses.join(literal, int(where[1]), source))
    return list(dict.fromkeys(records))
