"""The built-in counters that the tests of several databases write, move and check."""

import collections
import itertools
import random
import time

import shardbus
from daemons import PATIENCE, ctl_json
from stored import BUILTIN_SHARDS

ONE = {"amount": 1}
HALF = ("--to", "second", "--shards", "0-127")
RETRY = shardbus.RetryPolicy(backoff_max=0.1)


def is_low(name):
    return shardbus.shard_of(name.encode(), BUILTIN_SHARDS) < 128


def ids(count, low):
    names = (f"id-{number}" for number in itertools.count())
    return list(itertools.islice((name for name in names if is_low(name) == low), count))


def ask_all(member, names, method, payload=None):
    replies = {}
    for at in range(0, len(names), 2000):
        asks = {name: member.client.entity("counter", name).ask_future(
            method, payload, PATIENCE, retry=RETRY if method == "get" else None)
                for name in names[at:at + 2000]}
        replies.update((name, ask.result()) for name, ask in asks.items())
    return replies


def summary(member, type_name="counter"):
    return next(row for row in ctl_json("store", "status", node=member.address)["types"]
                if row["type"] == type_name)


class Writers:
    """Adds to random counters. Without `retry`, any error fails the test, and tells count too."""

    def __init__(self, names, retry=None):
        self.names = names
        self.retry = retry
        self.totals = collections.Counter(names)
        self.longest = 0.0

    async def add(self, client):
        name = random.choice(self.names)
        counter = client.entity("counter", name)
        if not self.retry:
            counter.tell("add", ONE)
        began = time.monotonic()
        await counter.ask("add", ONE, PATIENCE, retry=self.retry)
        self.longest = max(self.longest, time.monotonic() - began)
        self.totals[name] += 1 if self.retry else 2
        return True
