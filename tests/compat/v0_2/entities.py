"""Entity types of an application that was written against shardbus 0.2.0."""

from dataclasses import dataclass

import shardbus


@dataclass
class Deposited:
    amount: int


@dataclass
class Withdrawn:
    amount: int


@shardbus.host("account", shards=8, persistence="events", snapshot_every=2, keep_events=10)
class Account:
    def __init__(self, ctx):
        self.ctx, self.balance = ctx, 0

    def deposit(self, amount):
        self.ctx.emit(Deposited(amount))
        return self.balance

    def transfer(self, to, amount, method="deposit"):
        self.ctx.emit(Withdrawn(amount))
        self.ctx.entity("account", to).tell(method, amount)
        if self.balance < 0:
            raise shardbus.Refusal(shardbus.InvalidArgument("insufficient funds"))

    def deposit_later(self, seconds, amount):
        self.ctx.set_periodic_reminder("cancelled", 0.001, "deposit", 1000)
        self.ctx.cancel_reminder("cancelled")
        self.ctx.set_reminder("later", seconds, "deposit", amount)

    def unfinished(self, amount):
        raise NotImplementedError

    def close(self):
        self.ctx.erase()

    @shardbus.read_only
    def get(self):
        return [self.balance, self.ctx.revision]

    def apply(self, event: Deposited | Withdrawn):
        self.balance += event.amount if isinstance(event, Deposited) else -event.amount

    def save(self):
        return self.balance

    def load(self, state):
        self.balance = state


@shardbus.host("journal", shards=16, persistence="state")
class Journal:
    """Keeps every entry in order, so that a lost or repeated one stays visible."""

    def __init__(self, ctx):
        self.ctx, self.entries = ctx, []

    def append(self, entry):
        self.entries.append(entry)
        self.ctx.entity("account", self.ctx.id).tell("deposit", 1)
        return len(self.entries)

    @shardbus.read_only
    def get(self):
        return self.entries

    def save(self):
        return self.entries

    def load(self, state):
        self.entries = state
