"""A worker whose entities have a view: shows.py NODE."""

import sys
import threading

import shardbus


@shardbus.host("show", shards=2, persistence="state", view=True)
class Show:
    def __init__(self, ctx):
        self.fields = {}

    def save(self):
        return self.fields

    def load(self, fields):
        self.fields = fields

    def put(self, fields):
        self.fields = fields

    def view(self):
        return self.fields


if __name__ == "__main__":
    with shardbus.Worker(sys.argv[1], [Show]):
        print("serving", flush=True)
        threading.Event().wait()
