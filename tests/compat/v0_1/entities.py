"""Entity classes written against the Python API of 0.1.0."""

import asyncio

import shardbus


@shardbus.host("tally")
class Tally:
    def __init__(self, ctx):
        self.total = 0

    def add(self, amount=1):
        self.total += amount
        return self.total

    def save(self):
        return {"total": self.total}

    def load(self, state):
        self.total = state["total"]


@shardbus.host(name="probe", shards=4)
class Probe:
    def __init__(self, ctx: shardbus.Context):
        self.ctx = ctx
        self.held = None

    def arguments(self, *positional, **named):
        return [positional, named]

    def annotated(self, item: dict, count: int):
        return item["price"] * count

    def who(self):
        ctx = self.ctx
        return [ctx.type, ctx.id, ctx.id_bytes, ctx.node, isinstance(ctx.sender, int)]

    def nested(self, value):
        return self.ctx.entity("echo", "nested").ask("say", value)

    async def nested_in_coroutine(self, value):
        await asyncio.sleep(0)
        return self.ctx.entity("echo", "nested").ask("say", value)

    def nested_failure(self):
        self.ctx.entity("counter", "nested").ask("missing")

    def hold(self, reply: shardbus.ReplyPort):
        self.held = reply

    def release(self, value):
        before = self.held.valid
        self.held.send(value=value)
        return [before, self.held.valid]

    def forward(self, port: "shardbus.ReplyPort"):
        self.ctx.entity("probe", "second").tell("forwarded", {"address": port.address})

    def forwarded(self, address):
        self.ctx.port(address).send(self.ctx.id)

    def drop(self, reply: shardbus.ReplyPort):
        pass

    def fail(self, reply: shardbus.ReplyPort):
        reply.fail(error=shardbus.NotAuthorised("no"))

    def refuse(self):
        raise shardbus.Refusal(shardbus.NotAuthorised("no"))

    def throw(self):
        raise ValueError("on purpose")

    def save(self):
        return None

    def _private(self):
        return "hidden"
