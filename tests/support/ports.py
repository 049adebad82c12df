"""Fixed ports for tests. Each process claims ranges that no other test process uses.

The ranges lie above the product's default port and the ports of bin/quickstart, and below those
that the kernel chooses for connections and for port 0. A port therefore stays free until the test
uses it, and also while the test's server is down.
"""

import contextlib
import random
import socket
import threading
from collections.abc import Iterator

FIRST, END = 12000, 32000
RANGE_SIZE = 60
NODE_PORTS = 3  # a node also takes the two ports after its own

_claims: list[socket.socket] = []
_lock = threading.Lock()


def _claim_range() -> int:
    """Returns the first port of a range that belongs to this process until it ends."""
    starts = range(FIRST, END - RANGE_SIZE + 1, RANGE_SIZE)
    for start in random.SystemRandom().sample(starts, len(starts)):
        # An abstract socket name is a lock with the scope of the ports themselves (the network
        # namespace, whatever the user or checkout), and it leaves no file behind.
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0shardbus-test-ports-{start}")
        except OSError:
            claim.close()
        else:
            _claims.append(claim)
            return start
    raise RuntimeError(f"test processes have claimed all ports from {FIRST} to {END}")


def _are_free(first: int) -> bool:
    """Other programs know nothing of the claims, and may listen anywhere."""
    with contextlib.suppress(OSError):
        for port in range(first, first + NODE_PORTS):
            socket.create_server(("127.0.0.1", port)).close()
        return True
    return False


def _own_ports() -> Iterator[int]:
    while True:
        start = _claim_range()
        yield from filter(_are_free, range(start, start + RANGE_SIZE, NODE_PORTS))


_ports = _own_ports()


def free_port() -> int:
    """Returns the first of three free ports in a row. No port is returned twice."""
    with _lock:
        return next(_ports)


def free_address() -> str:
    """Returns a loopback address for a node."""
    return f"tcp://127.0.0.1:{free_port()}"
