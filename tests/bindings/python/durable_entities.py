"""Durable types for tests with real brokers, importable by a worker process."""

from __future__ import annotations

import dataclasses
import hashlib
import os
import sys
import threading

import shardbus


@dataclasses.dataclass
class Added:
    item: object


@dataclasses.dataclass
class Removed:
    item: object


@shardbus.host("list", shards=4, persistence="state", restart_backoff=0.001)
class Items:
    entered, go = threading.Event(), threading.Event()

    def __init__(self, ctx):
        self.ctx, self.items, self.waiting = ctx, [], []

    def save(self):
        return self.items

    def load(self, state):
        self.items = state

    def apply(self, event: Added | Removed):
        (self.items.append if isinstance(event, Added) else self.items.remove)(event.item)

    def add(self, item):
        self.ctx.emit(Added(item))
        while self.waiting:
            self.waiting.pop().send(item)
        if item == "bad":
            self.ctx.entity("list", "witness").tell("add", "leaked")
            raise ValueError(item)
        return len(self.items)

    async def remove(self, item):
        self.ctx.emit(Removed(item))

    @shardbus.batch
    async def add_each(self, items):
        return [self.add(item) for item in items]

    def add_at(self, item, revision):
        if revision != self.ctx.revision:
            raise shardbus.Refusal(shardbus.RevisionConflict(str(self.ctx.revision)))
        return self.add(item)

    def add_slowly(self, item):
        count = self.add(item)
        self.entered.set()
        assert self.go.wait(60)
        return count

    def add_and_refuse(self, item, reply: shardbus.ReplyPort):
        self.add(item)
        reply.fail(shardbus.NotAuthorised())

    def add_later(self, item, reply: shardbus.ReplyPort):
        threading.Timer(item / 1000, lambda: (self.items.append(item), reply.send(item))).start()

    def add_and_answer_later(self, item):
        self.ctx.emit(Added(item))
        threading.Timer(0.05, self.waiting.pop().send, [len(self.items)]).start()

    def add_and_die(self, item):
        self.add(item)
        os._exit(1)

    def grow(self, size):
        self.add(os.urandom(size))
        return self.digest()

    @shardbus.read_only
    def digest(self):
        return hashlib.sha1(b"".join(self.items)).digest()

    @shardbus.read_only
    def get(self):
        return self.items

    @shardbus.read_only
    async def revision(self):
        return self.ctx.revision

    def call(self, name, arguments=()):
        getattr(self.ctx, name)(*arguments)

    def send(self, to, items, method="add", type_name="list"):
        for item in items:
            self.ctx.entity(type_name, to).tell(method, item)

    async def relay(self, path):
        self.add(len(path))
        return path and [await self.ctx.entity("list", path[0]).ask_async("relay", path[1:])]

    def next_item(self, reply: shardbus.ReplyPort):
        self.waiting.append(reply)

    def forward(self, to, reply: shardbus.ReplyPort):
        self.ctx.entity("list", to).tell("answer", reply.address)

    def answer(self, address):
        self.ctx.port(address).send(self.add("answered"))


@shardbus.host("plain", shards=1)
class Plain:
    """Not durable. A worker process dies at its first message."""

    def __init__(self, ctx):
        self.items = []

    def add(self, item):
        if "pytest" not in sys.modules:
            os._exit(1)
        self.items.append(item)

    def get(self):
        return self.items


def variant(persistence, base=Items, name="list", **options):
    cls = type("Variant", (base,), {"entered": threading.Event(), "go": threading.Event()})
    return shardbus.host(name, 4, persistence=persistence, restart_backoff=0.001, **options)(cls)
