"""Hosts the types of this folder's benchmarks until its input ends: worker.py ADDRESS"""

import os
import sys
from typing import Any

import shardbus


@shardbus.host("blob", shards=1, persistence="state")
class Blob:
    """Its id is the number of random bytes in its state."""

    def __init__(self, ctx: shardbus.Context) -> None:
        self.total, self.data = 0, os.urandom(int(ctx.id))

    async def add(self, *, amount: int) -> int:
        self.total += amount
        return self.total

    def save(self) -> list[Any]:
        return [self.total, self.data]

    def load(self, state: list[Any]) -> None:
        self.total, self.data = state


@shardbus.host("alarm", shards=64, persistence="state")
class Alarm:
    """Each write sets a reminder of a new name, which writes again."""

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx, self.armed, self.rung = ctx, 0, 0

    async def arm(self, seconds: float) -> int:
        self.armed += 1
        self.ctx.set_reminder(f"ring-{self.armed}", seconds, "ring")
        return self.armed

    async def ring(self) -> None:
        self.rung += 1

    def save(self) -> list[int]:
        return [self.armed, self.rung]

    def load(self, state: list[int]) -> None:
        self.armed, self.rung = state


if __name__ == "__main__":
    with shardbus.Worker(sys.argv[1], [Blob, Alarm]):
        print("ready", flush=True)
        sys.stdin.read()
