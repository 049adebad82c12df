"""The examples of the README run as they stand."""

import re

import pytest
import shardbus
from daemons import SOURCE
from fake_broker import FakeBroker
from shardbus.testing import Cluster

BLOCKS = re.findall(r"```python\n(.*?)```", (SOURCE / "bindings/python/README.md").read_text(),
                    re.S)
del BLOCKS[0]  # needs a store; durable_broker_test.py runs it
MANY_TELLS = BLOCKS.pop(2)
ADDRESS = "tcp://127.0.0.1:7400"


def test_calls(capsys):
    with FakeBroker() as broker:
        exec(BLOCKS[0].replace(ADDRESS, broker.address), {})
    assert capsys.readouterr().out == "3\n"


def test_asyncio(capsys):
    with FakeBroker() as broker:
        exec(BLOCKS[1].replace(ADDRESS, broker.address), {})
    assert capsys.readouterr().out == "0\n"


def test_many_tells():
    with FakeBroker() as broker:
        exec(MANY_TELLS.replace(ADDRESS, broker.address), {})
        assert broker.seen[1] == 10_000


def test_host():
    names = {}
    exec(BLOCKS[2], names)
    with Cluster([names["Cart"]]) as cluster:
        assert cluster.entity("cart", "c").ask("add", {"name": "tea"}) == 1


def test_rejections():
    names = {"shardbus": shardbus}
    page = (SOURCE / "lib/docs/entities/calls.md").read_text()
    exec(re.search(r"```python\n(.*?)```", page, re.S)[1], names)
    with Cluster([names["Show"]]) as cluster:
        show = cluster.entity("show", "rock")
        show.ask("buy", "A1")
        with pytest.raises(shardbus.Rejected, match="seat_taken"):
            show.ask("buy", "A1")


def test_dataclasses():
    names = {"__name__": __name__}
    exec(BLOCKS[2] + BLOCKS[3], names)
    classes, line = [names["Cart"], names["Checkout"]], names["Line"]
    with Cluster(classes) as cluster:
        bought = cluster.entity("checkout", "c").ask("buy", line("a"), reply_type=line)
    assert bought == line("a", 1)


def test_subscriptions():
    names = {"__name__": __name__}
    page = (SOURCE / "bindings/python/docs/durability.md").read_text()
    exec(re.search(r"```python\n(.*?)```", page, re.S)[1], names)
    exec(next(block for block in BLOCKS if "class Statement" in block), names)

    class Statement(names["Statement"]):
        def get(self):
            return self.state

    with Cluster([names["Account"], Statement]) as cluster:
        cluster.entity("account", "ann").ask("deposit", 5)
        cluster.settle()
        assert cluster.entity("statement", "ann").ask("get") == [5]
