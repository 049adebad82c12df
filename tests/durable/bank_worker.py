"""Hosts event-sourced accounts: bank_worker.py ADDRESS SHARDS"""

import signal
import sys

import shardbus

OPENING_BALANCE = 1000


class Account:
    """An event is [transfer number, the other account, change]. Nothing here deduplicates."""

    def __init__(self, ctx):
        self.ctx = ctx
        self.balance = OPENING_BALANCE

    async def transfer(self, number, to, amount):
        if amount > self.balance:
            return False
        self.ctx.emit([number, to, -amount])
        self.ctx.entity("account", to).tell("deposit", [number, self.ctx.id, amount])
        return True

    async def deposit(self, event):
        self.ctx.emit(event)

    async def schedule(self, seconds, transfer):
        self.ctx.set_reminder("scheduled", seconds, "transfer", transfer)

    @shardbus.read_only
    async def get(self):
        return self.balance

    def apply(self, event):
        self.balance += event[2]

    def save(self):
        return self.balance

    def load(self, balance):
        self.balance = balance


def main(address, shards):
    hosted = shardbus.host("account", shards=int(shards), persistence="events", snapshot_every=16)
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    with shardbus.Worker(address, [hosted(Account)]):
        print("ready", flush=True)
        signal.sigwait({signal.SIGTERM})


if __name__ == "__main__":
    main(*sys.argv[1:])
