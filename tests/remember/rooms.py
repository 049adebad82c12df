"""A remembered type, importable by a worker process."""

import time

import shardbus


@shardbus.host("room", shards=8, remember=True, on_failure="restart", restart_backoff=0.01)
class Room:
    def __init__(self, ctx):
        self.ctx, self.started = ctx, time.monotonic()

    def since(self):
        return self.started

    def close(self):
        self.ctx.passivate()

    def fail(self):
        raise ValueError("on request")


def rooms(**options):
    return [shardbus.host("room", remember=True, **options)(type("Room", (Room,), {}))]
