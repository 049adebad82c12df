"""A worker: hops.py NODE TYPE. Its entities pass a call along a path of types."""

import sys
import threading
import time

import shardbus


@shardbus.host(sys.argv[2], shards=4)
class Hop:
    def __init__(self, ctx):
        self.ctx = ctx

    async def go(self, path):
        if not path:
            return self.ctx.node
        following = self.ctx.entity(path[0], self.ctx.id_bytes)
        return await following.ask_async("go", {"path": path[1:]})

    def get_slowly(self):
        time.sleep(0.03)

    def get_quickly(self):
        pass

    def hang(self):
        threading.Event().wait()

    def fail(self):
        raise ValueError("out of stock")


if __name__ == "__main__":
    with shardbus.Worker(sys.argv[1], [Hop]):
        print("serving", flush=True)
        threading.Event().wait()
