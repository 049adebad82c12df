"""The entities of the restart scenario."""

import asyncio
from dataclasses import dataclass

import shardbus

SHARDS = 16
TYPES = ("memory", "durable")


@dataclass
class Tally:
    count: int = 0
    highest: int = 0
    late: int = 0  # tells that were repeated or overtaken


@shardbus.host("memory", shards=SHARDS)
class Memory:
    state: Tally

    async def note(self, number: int) -> None:
        self.state.count += 1
        self.state.late += number <= self.state.highest
        self.state.highest = max(self.state.highest, number)

    async def sleep(self, milliseconds: int) -> int:
        await asyncio.sleep(milliseconds / 1000)
        return milliseconds

    @shardbus.read_only
    async def get(self) -> Tally:
        return self.state


@shardbus.host("durable", shards=SHARDS, persistence="state")
class Durable(Memory):
    state: Tally
