"""An event-sourced type that erases itself, on a broker that publishes it."""

import shardbus
from plain import flags


@shardbus.define("order", shards=4)
class Order:
    state: int

    def __init__(self, ctx):
        self.ctx, self.state = ctx, 0

    def apply(self, _event):
        self.state += 1

    def add(self, value: int, padding: int = 0):
        self.ctx.emit([value, bytes(padding)])

    def add_megabytes(self, count: int, erases: bool = False):
        for value in range(count):
            self.add(value, 1_000_000)
        if erases:
            self.erase()

    def close(self, value: int):
        self.add(value)
        self.ctx.erase()

    def erase(self):
        self.ctx.erase()


def start(cluster, store="memory", *options, classes=(Order,)):
    node = cluster.add("a", *flags(store), "--pub-type", "order", *options)
    cluster.worker(node, list(classes))
    cluster.wait(types=["order"])
    return node


def numbers(reader, count):
    return [value[0] for value in reader.values(count)]
