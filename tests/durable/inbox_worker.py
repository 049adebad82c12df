"""Hosts inboxes, which record their messages as events: inbox_worker.py ADDRESS"""

import signal
import sys

import shardbus


@shardbus.host("inbox", shards=16, persistence="events",
               redelivery=shardbus.Redelivery(max_attempts=3, backoff=0.01))
class Inbox:
    """Nothing here deduplicates."""

    failures = 0  # how often `describe` is still to fail

    def __init__(self, ctx):
        self.ctx, self.count = ctx, 0

    async def put(self, item):
        self.ctx.emit(item)

    async def describe(self):
        if Inbox.failures:
            Inbox.failures -= 1
            raise RuntimeError("not yet")
        self.ctx.emit([self.ctx.caller and self.ctx.caller.type, self.ctx.traceparent])

    async def forward(self, to):
        await self.ctx.entity("inbox", to).enqueue_async("describe")

    def apply(self, _event):
        self.count += 1

    def save(self):
        return self.count

    def load(self, count):
        self.count = count


if __name__ == "__main__":
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    with shardbus.Worker(sys.argv[1], [Inbox]):
        print("ready", flush=True)
        signal.sigwait({signal.SIGTERM})
