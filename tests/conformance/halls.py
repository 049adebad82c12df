"""A hall with its seats in a Map and one with a dict, and a broker with a worker for them."""

import contextlib
import os
import pathlib
import sqlite3
import sys
from dataclasses import dataclass, field

import shardbus
from cluster import Cluster
from runners import language


@dataclass
class Seat:
    owner: str


@dataclass
class MapState:
    seats: shardbus.Map[str, str | Seat] = field(default_factory=shardbus.Map)


@dataclass
class DictState:
    seats: dict[str, str | Seat] = field(default_factory=dict)


@shardbus.host("map", shards=1, persistence="state")
class MapHall:
    state: MapState
    starts = 0

    def __init__(self, ctx):
        self.ctx = ctx
        MapHall.starts += 1

    async def put(self, changes):
        """A seat of None removes the key, and an empty key rejects the call."""
        seats = self.state.seats
        for key, seat in changes:
            if not key:
                raise shardbus.Rejected("no_key", "")
            if seat is None:
                seats.pop(key, None)
            elif isinstance(seat, str):
                seats[key] = seat
            elif isinstance(seats.get(key), Seat):
                seats[key].owner = seat["owner"]
            else:
                seats[key] = Seat(**seat)

    @shardbus.read_only
    def get(self):
        return list(self.state.seats.items())

    @shardbus.read_only
    def progress(self):
        return self.ctx.revision, MapHall.starts


@shardbus.host("dict", shards=1, persistence="state")
class DictHall(MapHall):
    state: DictState


@contextlib.contextmanager
def hosted(name, database):
    """Yields a client. At the end, the broker and the worker in this language are killed."""
    with Cluster() as cluster:
        node = cluster.add("a", "--store", f"sqlite:{database}")
        if name == "python":
            paths = [*map(str, sys.path), str(pathlib.Path(__file__).parent)]
            cluster.spawn(sys.executable, "-Bm", "shardbus", "--connect", node.address, "worker",
                          "halls:MapHall", "halls:DictHall", ready=False,
                          env={**os.environ, "PYTHONPATH": os.pathsep.join(paths)})
        else:
            cluster.spawn("node", language(name).compiled() / "dist/conformance/halls.js",
                          node.address, ready=False)
        cluster.wait(types=["map", "dict"])
        with shardbus.connect(node.address) as bus:
            yield bus


def stored_bytes(database):
    """Returns the bytes of all states, and of all patches."""
    with contextlib.closing(sqlite3.connect(database)) as db:
        return [int(size) for size in db.execute(
            "SELECT total(length(state)), (SELECT total(length(data)) FROM events) FROM states"
        ).fetchone()]
