"""A worker with a number of durable types: worker.py ADDRESS COUNT."""

import logging
import sys

import shardbus


def define(name):
    @shardbus.host(name, persistence="state")
    class Tally:
        state: int

        def __init__(self, ctx):
            self.ctx, self.port, self.marked = ctx, None, False

        def add(self):
            self.state += 1
            return self.state

        def mark(self, timer=False):
            """Returns whether this object was marked before."""
            if timer:
                self.ctx.set_timer("later", 3600, "add")
            before, self.marked = self.marked, True
            return before

        def park(self, reply: shardbus.ReplyPort):
            self.port = reply

        def wake(self):
            self.port.send("woken")

    return Tally


logging.basicConfig(level=logging.INFO)
shardbus.Worker(sys.argv[1], [define(f"t{number}") for number in range(int(sys.argv[2]))]).run()
