"""Methods that 0.2.0 did not document, but whose names are public."""

import asyncio

import pytest
import shardbus
from fake_broker import TELL, FakeBroker
from shardbus import wire


@shardbus.host("epoch")
class Epoch:
    def __init__(self, ctx):
        self.ctx = ctx

    def get(self):
        return self.ctx.epoch


def test_a_client_awaits_an_ask_by_address():
    with FakeBroker() as node, shardbus.connect(node.address) as bus:
        assert asyncio.run(bus.ask_async(("echo", b"e"), "any", [1], 30, None)) == [1]


@pytest.mark.parametrize("method", ["answer", "command"])
def test_a_worker_sends_an_envelope_only_in_its_session(method):
    with FakeBroker() as node, shardbus.Worker(node.address, [Epoch]) as worker:
        epoch = worker.entity("epoch", "e").ask("get")
        for one in (epoch - 1, epoch):
            getattr(worker, method)(wire.tell("echo", b"e", "any", b"", None, 0), one)
        worker.entity("epoch", "e").ask("get")
        assert node.seen[TELL] == 1
