"""Key splitting for a type whose partitioner only the nodes know."""

import subprocess

import shardbus
from daemons import BIN, read_line


@shardbus.host("room", shards=8, partitioner="length")
class Room:
    def __init__(self, ctx):
        self.ctx = ctx

    def who(self):
        return self.ctx.id


def test_the_node_says_which_ids_have_distinct_shards():
    with subprocess.Popen(BIN.parent / "tests/bin/custom_node", stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as node:
        address = read_line(node.stdout, "custom_node")
        with shardbus.Worker(address, [Room]), shardbus.connect(address) as bus:
            key = shardbus.ReplicatedKey(bus.entity("room", "cart-42"), 3)
            assert key.write("who") == ["cart-42", "{6ef6fe4c.1}cart-42", "{6ef6fe4c.10}cart-42"]
            assert [copy.shard for copy in key.place()] == [7, 3, 4]
