"""The scripted types of the conformance suite."""

import asyncio
import threading
from concurrent.futures import Future

import shardbus
from entities import write

_GATES = {}


def gate(name):
    return _GATES.setdefault(name, Future())


async def _wait(name):
    write({"event": "waiting", "name": name})
    try:
        await asyncio.shield(asyncio.wrap_future(gate(name)))
    except asyncio.CancelledError:
        write({"event": "signalled", "name": name})
        raise


def _tell_later(name, to, method):
    gate(name).result()
    try:
        to.tell(method)
    finally:
        write({"event": "told", "name": name})


class Scripted:
    def __init__(self, ctx):
        self.ctx, self.total = ctx, 0

    def save(self):
        return self.total

    def load(self, state):
        self.total = state

    def apply(self, event: int):
        self.total += event

    @shardbus.on_activate
    async def started(self):
        write({"event": "activated", "name": self.ctx.id})

    @shardbus.on_deactivate
    async def stopping(self, reason):
        if self.ctx.id == "stuck":
            await _wait("never")

    async def run(self, steps):
        result = None
        for step in steps:
            result = await self._perform(**step)
        return result

    async def spawn(self, steps):
        return await self.run(steps)

    @shardbus.cancellable
    async def cancellable(self, steps):
        return await self.run(steps)

    async def _perform(self, do, name=None, steps=None, **step):
        ctx = self.ctx
        if do == "add":
            (ctx.emit if ctx.type.endswith("_events") else self.apply)(step["amount"])
        elif do == "get":
            return self.total
        elif do == "say":
            write({"event": "said", "name": name})
        elif do == "wait":
            await _wait(name)
        elif do == "reject":
            raise shardbus.Rejected(name, step.get("details"))
        elif do == "return_rejection":
            return shardbus.Rejected(name, step.get("details"))
        elif do == "refuse":
            raise shardbus.Refusal(shardbus.InvalidArgument("refused on purpose"))
        elif do == "caller":
            return ctx.caller and [ctx.caller.type, ctx.caller.id]
        elif do == "now":
            return round(ctx.now.timestamp() * 1000)
        elif do == "message_id":
            return [ctx.message_id, ctx.message_id]
        elif do in ("timer", "reminder"):
            getattr(ctx, f"set_{do}")(name, step["ms"] / 1000, "run", steps)
        elif do == "tell":
            ctx.entity(step["type"], step["id"]).tell(step["method"], steps)
        elif do == "tell_later":
            later = (name, ctx.entity(step["type"], step["id"]), step["method"])
            threading.Thread(target=_tell_later, args=later, daemon=True).start()
        elif do == "ask":
            to = ctx.entity(step["type"], step["id"])
            asks = (to.ask_async(step["method"], steps, 600) for _ in range(step["count"]))
            return (await asyncio.gather(*asks))[0]
        else:
            raise ValueError(f"unknown step {do}")
        return None


class Readable(Scripted):
    @shardbus.read_only(coalesce=True)
    async def read(self, steps):
        return await self.run(steps)


def scripted_types(prefix, **options):
    kinds = [("none", Scripted, {}), ("state", Readable, {"persistence": "state"}),
             ("events", Scripted, {"persistence": "events"})]
    return [shardbus.host(f"{prefix}_{kind}", shards=4, **more, **options)(type(kind, (base,), {}))
            for kind, base, more in kinds]
