"""An entity in the test's own process, for cases in which the runner is the caller."""

import asyncio
import collections
import datetime
import threading
from concurrent.futures import Future

import msgpack
import shardbus
from runners import PATIENCE
from scripts import unique, unpacked

LONG = {"timeout_ms": 600_000}


class Gate:
    """Keeps the method `wait` of one entity running until the test opens it."""

    def __init__(self):
        self.entered, self.opened = threading.Event(), Future()

    def open(self):
        if not self.opened.done():
            self.opened.set_result("opened")


GATES = collections.defaultdict(Gate)


@shardbus.host("recorder", shards=2)
class Recorder:
    def __init__(self, ctx):
        self.ctx, self.notes = ctx, []

    def save(self):
        return self.notes

    def load(self, state):
        self.notes = state

    def note(self, value=None):
        self.notes.append(value)

    async def wait(self):
        GATES[self.ctx.id].entered.set()
        return await asyncio.wrap_future(GATES[self.ctx.id].opened)

    @shardbus.read_only
    def get(self):
        return self.notes

    @shardbus.read_only
    def view(self, _):
        """Has the form that the runners' watches expect."""
        return {"total": len(self.notes),
                "at": datetime.datetime.fromtimestamp(0, datetime.UTC)}


def reply_of(future):
    result = future.result(PATIENCE)
    assert "value" in result, result
    return unpacked(result["value"])


class Target:
    """A new entity, called through one client of a runner, without a retry policy."""

    def __init__(self, runner, client, type_name="recorder"):
        self.runner, self.client, self.type, self.id = runner, client, type_name, unique()
        self.gate = GATES[self.id]

    def start(self, do, method, payload=None, **fields):
        return self.runner.start(do, client=self.client, type=self.type, id=self.id, method=method,
                                 payload=msgpack.packb(payload).hex(), **LONG | fields)

    def call(self, do, method, payload=None, **fields):
        result = self.start(do, method, payload, **fields).result(PATIENCE)
        assert "error" not in result, result
        return result

    def ask(self, method, payload=None):
        return reply_of(self.start("ask", method, payload))

    def occupy(self):
        """Returns the future of an ask whose handler is waiting at the gate."""
        answer = self.start("ask", "wait")
        assert self.gate.entered.wait(PATIENCE), answer
        return answer
