"""The test types of the conformance suite."""

import hashlib
import json
import sys
import threading

import shardbus

_OUTPUT = threading.Lock()


def write(message):
    with _OUTPUT:
        sys.stdout.write(json.dumps(message) + "\n")
        sys.stdout.flush()


class Subject:
    def __init__(self, ctx):
        self.ctx, self.total, self.blob = ctx, 0, b""

    def save(self):
        return {"total": self.total, "blob": self.blob}

    def load(self, state):
        self.total, self.blob = state["total"], state["blob"]

    def apply(self, event: dict):
        self.total += event["add"]
        if event["fill"]:
            self.blob = (bytes(range(251)) * (event["fill"] // 251 + 1))[:event["fill"]]

    def _change(self, add=0, fill=0):
        (self.ctx.emit if self.ctx.type == "journal" else self.apply)({"add": add, "fill": fill})

    def _announce(self, event, **more):
        write({"event": event, "type": self.ctx.type, "id_hex": self.ctx.id_bytes.hex(), **more})

    @shardbus.on_activate
    async def started(self):
        self._announce("activated")

    @shardbus.on_deactivate
    async def stopping(self, reason):
        self._announce("deactivated", reason=reason)

    async def echo(self, value=None, /, **fields):
        return fields or value

    async def id(self):
        return self.ctx.id_bytes

    async def add(self, amount):
        self._change(add=amount)
        return self.total

    @shardbus.read_only
    async def get(self):
        return self.total

    def fail(self, amount):
        self._change(add=amount)
        raise RuntimeError("failed on purpose")

    def refuse(self):
        raise shardbus.Refusal(shardbus.InvalidArgument("refused on purpose"))

    async def sleep(self, milliseconds):
        self._announce("sleeping")
        await self.ctx.sleep(milliseconds / 1000)
        return milliseconds

    def fill(self, size):
        self._change(fill=size)

    @shardbus.read_only
    def digest(self):
        return hashlib.sha256(self.blob).hexdigest()

    def inflate(self, size):
        return bytes(size)

    def trace(self):
        return [self.ctx.traceparent or "", self.ctx.tracestate or ""]

    async def relay(self, type, id, method, payload):
        try:
            return {"value": await self.ctx.entity(type, id).ask_async(method, payload, 30)}
        except shardbus.ShardbusError as error:
            return {"error": error.name}

    def send(self, type, id, method, payload):
        self.ctx.entity(type, id).tell(method, payload)

    def timer(self, name, ms, periodic, amount):
        start = self.ctx.set_periodic_timer if periodic else self.ctx.set_timer
        start(name, ms / 1000, "add", amount)

    def cancel_timer(self, name):
        self.ctx.cancel_timer(name)

    def passivate(self):
        self.ctx.passivate()


class DurableSubject(Subject):
    def reminder(self, name, ms, periodic, amount):
        start = self.ctx.set_periodic_reminder if periodic else self.ctx.set_reminder
        start(name, ms / 1000, "add", amount)

    def cancel_reminder(self, name):
        self.ctx.cancel_reminder(name)

    @shardbus.read_only
    def revision(self):
        return self.ctx.revision

    def erase(self):
        self.ctx.erase()


@shardbus.host("probe", shards=16)
class Probe(Subject):
    pass


@shardbus.host("ledger", shards=16, persistence="state")
class Ledger(DurableSubject):
    pass


@shardbus.host("journal", shards=16, persistence="events", snapshot_every=5)
class Journal(DurableSubject):
    pass
