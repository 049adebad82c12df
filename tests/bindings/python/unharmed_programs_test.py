"""The guards of a durable turn leave a correct program's timers, ports and constants alone."""

import asyncio
from dataclasses import dataclass, field

import pytest
import shardbus
from daemons import Daemon
from shardbus.testing import Cluster

FREE = {"name": "free"}
PRICES = {"tea": 1}


@dataclass
class Settings:
    values: dict[str, str] = field(default_factory=dict)


@shardbus.host("profile", shards=1, persistence="state")
class Profile:
    state: Settings

    def __init__(self, ctx):
        self.ctx, self.defaults = ctx, {"theme": "light"}
        self.state = Settings(self.defaults)

    def choose(self, theme):
        self.state.values = {"theme": theme}

    def choose_later(self, theme):
        self.ctx.set_timer("later", 60, "choose", theme)

    @shardbus.read_only
    def themes(self):
        return self.defaults["theme"], self.state.values["theme"]

    @shardbus.read_only
    async def reject(self):
        self.task = asyncio.create_task(asyncio.Event().wait())
        raise shardbus.Rejected("no")


@shardbus.host("customer", shards=1, persistence="state")
class Customer:
    def __init__(self, ctx):
        self.plan, self.prices, self.cart = FREE, PRICES, []

    def save(self):
        return [self.plan["name"], self.cart, sum(map(self.prices.get, self.cart))]

    def load(self, saved):
        self.plan, self.cart = {"free": FREE}[saved[0]], list(filter(self.prices.get, saved[1]))

    def has_constants(self):
        return self.plan is FREE, self.prices is PRICES


@shardbus.host("auction", shards=1, persistence="events")
class Auction:
    state: Settings

    def __init__(self, ctx):
        self.ctx = ctx

    def apply(self, bidder: str):
        self.state.values[bidder] = "a long comment " * 10

    def bid(self, bidder):
        if not bidder:
            raise shardbus.Rejected("anonymous")
        self.ctx.emit(bidder)

    def wait(self, reply: shardbus.ReplyPort):
        self.waiter = reply

    def close(self):
        self.waiter.send("won")


@pytest.fixture(name="kit", scope="module")
def fixture_kit():
    with Cluster([Profile, Customer], recover=False) as kit:
        yield kit


def test_a_recovery_does_not_overwrite_the_defaults(kit):
    ann = kit.entity("profile", "ann")
    ann.ask("choose", "dark", 60)
    ann.passivate(60)
    assert ann.ask("themes", timeout=60) == ["light", "dark"]


def test_timers_survive_a_rejected_read_that_leaves_a_task(kit):
    bob = kit.entity("profile", "bob")
    bob.ask("choose_later", "dark", 60)
    with pytest.raises(shardbus.Rejected):
        bob.ask("reject", timeout=60)
    bob.ask("themes", timeout=60)
    kit.advance(60)
    assert bob.ask("themes", timeout=60)[1] == "dark"


def test_constants_that_save_only_consults_are_not_copied(kit):
    assert kit.entity("customer", "ann").ask("has_constants", timeout=60) == [True, True]


def test_a_kept_port_survives_a_rejection_outside_the_sample():
    with (Daemon("--store=memory") as node,
          shardbus.Worker(node.ready().address, [Auction]) as worker):
        vase = worker.entity("auction", "vase")
        waiting = vase.ask_future("wait", timeout=60)
        for number in range(20):
            vase.ask("bid", str(number), 60)
        with pytest.raises(shardbus.Rejected):
            vase.ask("bid", "", 60)
        vase.ask("close", timeout=60)
        assert waiting.result() == "won"
