"""Real nodes with their HTTP endpoint on, and steady traffic for them."""

import contextlib
import threading
import time
import urllib.request

from cluster import Cluster
from daemons import PATIENCE
from raw_peer import TELL, RawPeer, pack

HTTP = ("--http-listen", "127.0.0.1:0")


def fetch(url):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(url, timeout=PATIENCE) as response:
        return response.read()


@contextlib.contextmanager
def three_nodes(*arguments):
    """Gives the daemons a, b and c by name, once they agree. The coordinator is a."""
    with Cluster(*HTTP, "--min-members", "3", *arguments, fixed=True) as cluster:
        yield {node.name: node.daemon for node in cluster.start("a", "b", "c")}


@contextlib.contextmanager
def traffic(address, rates, type_name="counter", method="add"):
    """Tells each id (bytes) of `rates` that many times per second, and catches up after a stall."""
    over = threading.Event()
    tells = {entity: pack(TELL, 0, None, type_name, entity, method, None, None, 0, 0, None, b"\xc0")
             for entity in rates}

    def send(peer):
        began, before = time.monotonic(), 0
        while not over.wait(0.1):
            now = time.monotonic() - began
            due = [tells[entity] for entity, rate in rates.items()
                   for _ in range(int(now * rate) - int(before * rate))]
            for first in range(0, len(due), 500):
                peer.send(b"".join(due[first:first + 500]))
            before = now

    with RawPeer(address, SNDHWM=0) as peer:
        sender = threading.Thread(target=send, args=(peer,))
        sender.start()
        try:
            yield
        finally:
            over.set()
            sender.join()
