"""A worker with the type "blob" of host.cpp. usage: worker.py NODE_NAME PERSISTENCE ADDRESS..."""

import sys
import threading

import shardbus

NODE, PERSISTENCE, *ADDRESSES = sys.argv[1:]
PATTERN = bytes(range(251))


@shardbus.host("blob", shards=4, persistence=PERSISTENCE)
class Blob:
    def __init__(self, context):
        self.state = {"data": b"", "numbers": [], "save_fails": False, "load_fails": ""}

    def fill(self, size=0, numbers=0, save_fails=False, load_fails=""):
        data = PATTERN * (size // len(PATTERN)) + PATTERN[:size % len(PATTERN)]
        self.state = {"data": data, "numbers": list(range(numbers)), "save_fails": save_fails,
                      "load_fails": load_fails}

    def check(self):
        data, block = memoryview(self.state["data"]), PATTERN * 4096
        pieces = (data[at:at + len(block)] for at in range(0, len(data), len(block)))
        return [sum(len(piece) for piece in pieces if block.startswith(piece)),
                sum(index == value for index, value in enumerate(self.state["numbers"]))]

    def use_tuple_keys(self):
        self.state["grid"] = {(1, 2): "x", (3, (4, "five")): {(): [6]}}

    def grid(self):
        return repr(self.state["grid"])

    def hang(self):
        print("hanging", file=sys.stderr, flush=True)
        threading.Event().wait()

    def save(self):
        if self.state["save_fails"]:
            raise OSError("the disk is on fire")
        return self.state

    def load(self, state):
        if state["load_fails"] in ("*", NODE):
            raise ValueError("an unknown format")
        self.state = state


with shardbus.Worker(ADDRESSES, [Blob]):
    print("ready", flush=True)
    sys.stdin.readline()
