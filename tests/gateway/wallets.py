"""A worker: wallets.py NODE."""

import asyncio
import datetime
import decimal
import sys
import threading
import uuid

import shardbus


@shardbus.host("wallet", shards=2, persistence="state")
class Wallet:
    def __init__(self, ctx):
        self.total = 0

    def save(self):
        return self.total

    def load(self, total):
        self.total = total

    def add(self, amount, note=""):
        if self.total + amount < 0:
            raise shardbus.Rejected("overdrawn", {"balance": self.total})
        self.total += amount
        return self.total

    @shardbus.read_only
    def balance(self, times=1):
        return self.total * times


@shardbus.host("probe", shards=2)
class Probe:
    def __init__(self, ctx):
        self.ctx = ctx

    def identify(self):
        return [self.ctx.id_bytes, self.ctx.traceparent]

    def values(self):
        return [datetime.datetime(2027, 3, 1, 19, 30, 0, 250000, datetime.UTC),
                decimal.Decimal("12.50"), uuid.UUID(int=1), b"\x00\xff", {7: "a"}]

    def fail(self):
        raise ValueError("out of stock")

    async def hang(self):
        print("hanging", flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    with shardbus.Worker(sys.argv[1], [Wallet, Probe]):
        print("serving", flush=True)
        threading.Event().wait()
