"""The Python entities of lifecycle_test.py; host.cpp has the same ones in C++."""

import asyncio
import dataclasses

import shardbus


@dataclasses.dataclass
class Script:
    add: int = 0
    sleep_ms: int = 0
    path: list = dataclasses.field(default_factory=list)
    via: str = "run"
    timer_ms: int = 0
    every_ms: int = 0
    cancel: bool = False
    passivate: bool = False
    fail: bool = False


class Subject:
    def __init__(self, ctx):
        self.ctx = ctx
        self.total = 0

    async def run(self, **fields):
        script = Script(**fields)
        self.total += script.add
        if script.sleep_ms:
            await asyncio.sleep(script.sleep_ms / 1000)
        if script.path:
            await self.ctx.entity(self.ctx.type, script.path[0]).ask_async(
                script.via, {**fields, "path": script.path[1:]}, timeout=30)
        if script.timer_ms:
            self.ctx.set_timer("t", script.timer_ms / 1000, "add", {"amount": 1})
        if script.every_ms:
            self.ctx.set_periodic_timer("t", script.every_ms / 1000, "add", {"amount": 1})
        if script.cancel:
            self.ctx.cancel_timer("t")
        if script.passivate:
            self.ctx.passivate()
        if script.fail:
            raise RuntimeError("as requested")
        return self.total

    def add(self, amount=0, **_):
        self.total += amount
        return self.total

    def save(self):
        return self.total

    def load(self, total):
        self.total = total
        if total < 0:
            raise RuntimeError("a negative total")


@shardbus.host("plain", shards=4, slow_handler=0.25)
class Plain(Subject):
    def third(self):
        if self.add(1) == 3:
            self.ctx.passivate()
        return self.total

    @shardbus.batch(limit=50)
    def batch(self, messages):
        return [(self.add(**message), len(messages)) for message in messages]


@shardbus.host("shared", shards=4)
class Shared(Subject):
    @shardbus.read_only
    async def read(self, **fields):
        return await self.run(**fields)

    @shardbus.reentrant
    async def reenter(self, **fields):
        return await self.run(**fields)


@shardbus.host("hooked", shards=4, max_active=5)
class Hooked(Subject):
    @shardbus.on_activate
    async def fetch(self):
        self.total = self.stored = await self.ctx.entity("plain", self.ctx.id).ask_async("add")

    @shardbus.on_deactivate
    async def store(self):
        change = {"amount": self.total - self.stored}
        await self.ctx.entity("plain", self.ctx.id).ask_async("add", change)


@shardbus.host("single", shards=4, idle_timeout=0.05, singletons=["one"])
class Announcing(Subject):
    def __init__(self, ctx):
        super().__init__(ctx)
        ctx.entity("plain", "starts").tell("add", {"amount": 1})


def subject(name, **options):
    return shardbus.host(name, shards=4, **options)(type(name, (Subject,), {}))


CLASSES = [Plain, Shared, Hooked, Announcing, subject("idle", idle_timeout=0.3),
           subject("lru", max_active=10), subject("slru", max_active=10, eviction="segmented_lru"),
           subject("restart", on_failure="restart")]
