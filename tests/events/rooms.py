"""Entities whose events are texts, and a node that serves them."""

import contextlib
import dataclasses

import shardbus
from cluster import PATIENT, Cluster
from daemons import PATIENCE, SLOWER

TIMEOUT = 3 * PATIENCE * SLOWER


@dataclasses.dataclass
class Posted:
    text: str


class Posts:
    state: int

    def __init__(self, ctx):
        self.ctx, self.state = ctx, 0

    def apply(self, event: Posted):
        self.state += 1

    def post(self, texts: list[str], length: int = 0):
        for text in texts:
            self.ctx.emit(Posted(text.ljust(length)))
        if "spam" in texts:
            raise shardbus.Rejected("spam")
        return self.state

    def close(self):
        self.ctx.erase()


@shardbus.define("room", shards=4)
class Room(Posts):
    pass


@shardbus.define("brief", shards=4, snapshot_every=2, keep_events=0)
class Brief(Posts):
    pass


@contextlib.contextmanager
def serving(store):
    with Cluster(*PATIENT, "--store", store) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [Room, Brief]):
            cluster.wait(types=["room", "brief"])
            yield node


def post(room, *texts, length=0):
    return room.ask("post", {"texts": list(map(str, texts)), "length": length}, TIMEOUT)


def texts(follower, count):
    return [follower.next(TIMEOUT).event["text"].strip() for _ in range(count)]


def revisions(room, **query):
    return [one.revision for one in room.history(**query, timeout=TIMEOUT)]
