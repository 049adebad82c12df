"""Addresses that a broker can take again after a restart."""

import contextlib
import random
import socket


def free_addresses(names):
    """Picks three consecutive ports per broker, below the range that the kernel hands out."""
    for first in random.sample(range(10000, 11990), 100):
        with contextlib.ExitStack() as held, contextlib.suppress(OSError):
            for port in range(first, first + 3 * len(names)):
                held.enter_context(socket.create_server(("127.0.0.1", port)))
            return {name: f"tcp://127.0.0.1:{first + 3 * i}" for i, name in enumerate(names)}
    raise RuntimeError("no free ports between 10000 and 12000")
