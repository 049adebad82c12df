"""A worker with the type "sink" of peer.cpp. usage: worker.py ADDRESS"""

import asyncio
import sys

import shardbus


@shardbus.host("sink", shards=4)
class Sink:
    def __init__(self, context):
        self.context = context
        self.state = {"count": 0, "faults": 0, "last": {}}

    async def add(self, sender, number, work_us, padding):
        self.state["count"] += 1
        self.state["faults"] += self.state["last"].get(sender, 0) >= number
        self.state["last"][sender] = number
        if work_us >= 1000:
            await asyncio.sleep(work_us / 1e6)

    async def bounce(self, hops, to, back):
        self.state["count"] += 1
        if hops:
            await self.context.entity("sink", to).tell_wait_async(
                "bounce", {"hops": hops - 1, "to": back, "back": to})

    async def flood(self, to, count, work_us):
        self.state["count"] += 1
        sink = self.context.entity("sink", to)
        for number in range(count):
            await sink.tell_wait_async(
                "add", {"sender": 1, "number": number + 1, "work_us": work_us, "padding": ""})

    async def large(self, size):
        return "x" * size

    async def get(self):
        return [self.state["count"], self.state["faults"]]

    def save(self):
        return self.state

    def load(self, state):
        self.state = state


with shardbus.Worker(sys.argv[1], [Sink]):
    print("ready", flush=True)
    sys.stdin.readline()
