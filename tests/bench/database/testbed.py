"""One node on a private PostgreSQL server with default settings, for the scripts of this folder."""

import argparse
import contextlib
import pathlib
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

import msgpack

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / part) for part in ("support", "../bindings/python")]
from cluster import Cluster, Node  # noqa: E402
from postgres import Postgres  # noqa: E402
from raw_peer import ASK, REPLY, RawPeer, pack  # noqa: E402
from shardbus import RetryPolicy  # noqa: E402

TIMEOUT = 60
RETRY = RetryPolicy()


class Testbed(NamedTuple):
    server: Postgres
    node: Node
    peer: RawPeer  # sends envelopes that were packed in advance, which costs little CPU

    def replies(self) -> list[list[Any]]:
        """Waits for the next frame. A reply is [kind, flags, correlation, payload]."""
        if not self.peer.socket.poll(TIMEOUT * 1000):
            raise SystemExit(f"no reply:\n{self.node.log()}")
        frame = msgpack.Unpacker(read_size=1 << 14)
        frame.feed(self.peer.socket.recv())
        found = list(frame)
        for envelope in found:
            if envelope[0] != REPLY:
                raise SystemExit(f"a write failed: {envelope}\n{self.node.log()}")
        return found


def add_one(correlation: int, type_name: str, name: str) -> bytes:
    return pack(ASK, 0, correlation, type_name, name.encode(), "add", None, None, TIMEOUT * 1000,
                0, None, msgpack.packb({"amount": 1}))


def parser(description: str) -> argparse.ArgumentParser:
    return argparse.ArgumentParser(
        description=description, formatter_class=argparse.ArgumentDefaultsHelpFormatter,
        epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")


def row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def heading(*cells: str) -> None:
    row(*cells)
    print("|---" * len(cells) + "|")


@contextlib.contextmanager
def started(persistence: str = "state", worker: bool = False) -> Iterator[Testbed]:
    with Postgres() as server, Cluster("--store", server.url, "--ping-interval", "15s",
                                       "--builtin-persistence", persistence) as cluster:
        [node] = cluster.start("a")
        if worker:
            node.attach(sys.executable, HERE / "worker.py", node.address)
            cluster.wait(types=["blob", "alarm"])
        with RawPeer(node.address) as peer:
            yield Testbed(server, node, peer)
