"""A worker whose calls last until a file exists: gates.py NODE."""

import asyncio
import os
import sys
import threading

import shardbus


@shardbus.host("gate", shards=2)
class Gate:
    def __init__(self, ctx):
        pass

    async def wait(self, path):
        print("waiting", flush=True)
        while not os.path.exists(path):
            await asyncio.sleep(0.02)
        return "open"


if __name__ == "__main__":
    with shardbus.Worker(sys.argv[1], [Gate]):
        print("serving", flush=True)
        threading.Event().wait()
