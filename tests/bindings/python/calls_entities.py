"""Entities that reject, wait and report what their context says."""

import asyncio
import collections
import os
import pathlib
import signal
import threading

import shardbus
from shardbus import Rejected, ReplyPort

PATIENCE = 30
SEEN = collections.defaultdict(list)  # by entity id
OPEN = collections.defaultdict(threading.Event)
DETAILS = {"seats": ["A1", b"\xff\0"], 7: None}


async def opened(name):
    while not OPEN[name].is_set():
        await asyncio.sleep(0.005)


class Desk:
    state: list

    def __init__(self, ctx):
        self.ctx, self.seen, self.ports = ctx, SEEN[ctx.id], []

    def add(self, item):
        self.state.append(item)
        self.seen.append(item)
        return self.state

    def reject(self, how, reply: ReplyPort, change=False):
        self.seen.append(how)
        if change:
            self.state.append("rejected")
        if self.ctx.type == "stored":
            self.ctx.entity("stored", self.ctx.id).tell("add", "leaked")
        error = Rejected("seat_taken", DETAILS)
        if how == "raise":
            raise error
        if how == "refusal":
            raise shardbus.Refusal(error)
        return error if how == "return" else getattr(reply, how)(error)

    def reject_as(self, name, size):
        raise Rejected(name, bytes(size))

    def refuse(self):
        raise shardbus.Refusal(shardbus.InvalidArgument("no"))

    @shardbus.batch
    def evens(self, numbers):
        return [Rejected("odd", number) if number % 2 else number for number in numbers]

    async def keep(self, reply: ReplyPort):
        self.ports.append(reply)

    def kept(self):
        return len(self.ports)

    def reject_kept(self):
        while self.ports:
            self.ports.pop().fail(Rejected("closed", DETAILS))

    @shardbus.cancellable
    def relay(self, to, method, payload=None):
        return self.ctx.entity(*to).ask(method, payload, PATIENCE)

    @shardbus.cancellable
    async def relay_async(self, to, method, payload=None):
        return await self.ctx.entity(*to).ask_async(method, payload, PATIENCE)

    async def relay_in_group(self, to, method, payload=None):
        async with asyncio.TaskGroup() as group:
            group.create_task(self.relay_async(to, method, payload))

    async def open_many(self, to, count):
        target = self.ctx.entity(*to)
        self.asks = asyncio.gather(*(target.ask_async("keep", None, 60) for _ in range(count)),
                                   return_exceptions=True)

    def send(self, to, method, payload=None):
        self.ctx.entity(*to).tell(method, payload)

    async def block(self):
        self.seen.append("blocked")
        await opened(self.ctx.id)
        self.seen.append("finished")

    @shardbus.cancellable
    async def wait_async(self):
        self.add("waiting")
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            self.seen.append(self.ctx.cancelled)
            raise

    @shardbus.cancellable
    def wait(self):
        assert not self.ctx.cancelled
        self.add("waiting")
        self.seen.append(self.ctx.wait_cancelled(PATIENCE))
        raise shardbus.Cancelled

    @shardbus.read_only(coalesce=True)
    async def build(self, key):
        self.seen.append(key)
        await opened(self.ctx.id)
        return key

    def identify(self):
        self.seen.append(self.ctx.caller)
        assert self.ctx.message_id == self.ctx.message_id
        return self.ctx.message_id

    def schedule(self, how, seconds):
        getattr(self.ctx, how)(str(seconds), seconds, "add", seconds)

    def die_once(self, path):
        with open(path, "a") as file:
            print(self.ctx.message_id, file=file)
        if len(pathlib.Path(path).read_text().split()) == 1:
            os.kill(os.getpid(), signal.SIGKILL)


@shardbus.host("plain", 2, strict_state=True, on_failure="restart", slow_handler=None,
               mailbox_messages=10_000)
class Plain(Desk):
    pass


@shardbus.host("stored", 2, persistence="state", slow_handler=None, mailbox_messages=10_000)
class Stored(Desk):
    pass


@shardbus.host("mortal", 1, persistence="state")
class Mortal(Desk):
    pass


@shardbus.host("limited", 4, max_concurrency=8, slow_handler=None)
class Limited(Desk):
    running = most = 0

    async def work(self):
        Limited.running += 1
        Limited.most = max(Limited.most, Limited.running)
        await opened("limited")
        await asyncio.sleep(0.001)
        Limited.running -= 1


@shardbus.host("sleeper", 1, persistence="state", idle_timeout=0.05)
class Sleeper(Desk):
    @shardbus.on_activate
    def started(self):
        if len(self.state) < 2:
            self.ctx.set_periodic_reminder("tick", 0.4, "add", "tick")
        else:
            self.ctx.cancel_reminder("tick")
