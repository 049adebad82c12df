"""Python workers and clients on a node with a custom partitioner and allocation strategy."""


import pytest
import shardbus
from cluster import Host
from daemons import BIN


@pytest.fixture
def address():
    with Host(BIN.parent / "tests/bin/custom_node") as node:
        yield node.ready().address


def room(**options):
    @shardbus.host("room", shards=8, **options)
    class Room:
        def __init__(self, ctx):
            pass

        def ping(self):
            return "pong"

    return Room


def test_a_worker_names_the_functions_by_id(address):
    hosted = room(partitioner="length", allocation_strategy="oldest")
    with shardbus.Worker(address, [hosted]), shardbus.connect(address, route="owners") as bus:
        assert bus.entity("room", "abc").ask("ping") == "pong"
        assert bus.entity("room", "abc").shard_id() == 3


@pytest.mark.parametrize(("options", "text"), [
    ({}, "has the standard hash, this node has 'length'"),
    ({"partitioner": "length", "allocation_strategy": "other"}, "'other', which this node lacks")])
def test_a_worker_with_other_ids_is_refused(address, options, text):
    with pytest.raises(shardbus.ConfigMismatch, match=text):
        with shardbus.Worker(address, [room(**options)]):
            pass
