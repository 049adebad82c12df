"""Handlers that sleep, so that the CPU is not the limit. usage: desk_worker.py ADDRESS THREADS"""

import sys
import time
from dataclasses import dataclass

import shardbus


@dataclass
class Served:
    count: int = 0


@shardbus.host("desk", shards=16, persistence="state")
class Desk:
    state: Served
    seconds = 0.0
    handled: list[None] = []  # by all desks; appending needs no lock

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def serve(self) -> None:
        if Desk.seconds:
            time.sleep(Desk.seconds)
        self.state.count += 1
        Desk.handled.append(None)

    @shardbus.read_only
    def count(self) -> int:
        return self.state.count

    async def remind(self, count: int) -> None:
        for number in range(count):
            self.ctx.set_reminder(str(number), 0.001, "serve")

    async def send(self, to: str, count: int) -> None:
        for _ in range(count):
            self.ctx.entity("desk", to).tell("serve")


# Each input line sets the handler's time, and is answered with the number of calls so far.
with shardbus.Worker(sys.argv[1], [Desk], threads=int(sys.argv[2])):
    print("ready", flush=True)
    for line in sys.stdin:
        Desk.seconds = float(line)
        print(len(Desk.handled), flush=True)
