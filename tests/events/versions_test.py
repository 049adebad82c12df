"""A reader that takes its event classes from the source's class upgrades as the source does."""

import dataclasses

import pytest
import shardbus
from archives import await_row, operate
from cluster import PATIENT, Cluster
from rooms import TIMEOUT, Posted, Room


@dataclasses.dataclass
class Paid:
    amount: int  # euros in version 1, and cents from version 2 on


class Payments:
    state: int

    def __init__(self, ctx):
        self.ctx, self.state = ctx, 0

    def apply(self, event: Paid):
        self.state += event.amount

    def pay(self, amount: int):
        self.ctx.emit(Paid(amount))
        return self.state


def order(version, upgrade=None):
    hooks = {"upgrade_event": upgrade} if upgrade else {}
    return shardbus.define("order", shards=1, version=version, snapshot_every=0)(
        type("Order", (Payments,), hooks))


Euros = order(1)
Cents = order(2, lambda self, version, event: Paid(100 * event["amount"]))


def total(source, annotated=False):
    class Total:
        state: list[int]

        @shardbus.subscribes(source)
        def record(self, item):
            self.state.append(item.event.amount)

        def get(self):
            return self.state

    class Annotated(Total):
        @shardbus.subscribes(source)
        def record(self, item: shardbus.SubscribedEvent[Paid]):
            self.state.append(item.event.amount)

    return shardbus.define("total", shards=1)(Annotated if annotated else Total)


@pytest.fixture(name="node")
def fixture_node():
    """Its order has had 5 euros, and then 100 cents."""
    with Cluster(*PATIENT, "--store", "memory") as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [Euros]):
            node.client.entity("order", "a").ask("pay", 5, TIMEOUT)
        with shardbus.Worker(node.address, [Cents]):
            assert node.client.entity("order", "a").ask("pay", 100, TIMEOUT) == 600
            yield node


def history(node, source, **options):
    page = node.client.entity(source, "a").history(after=0, timeout=TIMEOUT, **options)
    return [(one.version, one.event) for one in page]


@pytest.mark.parametrize("annotated", [False, True])
def test_a_subscriber_gets_older_events_upgraded(node, annotated):
    with shardbus.Worker(node.address, [total(Cents, annotated)]):
        operate(node, "wait", "total", "order")
        assert node.client.entity("total", "a").ask("get") == [500, 100]


def test_a_newer_event_parks_its_source_until_the_subscriber_has_that_class(node):
    with shardbus.Worker(node.address, [total(Euros)]):
        (failure,) = await_row(node, "total", parked=1)["failures"]
        assert "event 2: it has version 2, but Order has version 1" in failure["error"]
    with shardbus.Worker(node.address, [total(Cents)]):
        await_row(node, "total", sources=0)
        assert node.client.entity("total", "a").ask("get") == [5, 100]


def test_a_reader_gets_older_events_upgraded_unless_it_names_their_type(node):
    as_map = order(2, staticmethod(lambda version, event: {**event, "amount": 500}))
    for source in (Cents, as_map):
        assert history(node, source) == [(2, Paid(500)), (2, Paid(100))]
    assert history(node, Cents, event_type=Paid) == [(1, Paid(5)), (2, Paid(100))]


@pytest.mark.parametrize(("upgrade", "error"), [
    (None, "add `def upgrade_event"),
    (lambda self, version, event: None, "returned None"),
    (lambda self, version, event: self.ctx, "AttributeError.*without an entity"),
    (lambda self, version, event: {"$type": "Refunded"}, "Refunded"),
])
def test_a_follower_reports_an_event_that_it_cannot_upgrade_and_goes_on(node, upgrade, error):
    with node.client.entity(order(2, upgrade), "a").follow() as follower:
        with pytest.raises(shardbus.DecodeFailed, match=f"event 1: .*{error}"):
            follower.next(TIMEOUT)
        assert follower.next(TIMEOUT).event == Paid(100)


def test_a_newer_event_parks_a_method_with_several_classes_too(node):
    @shardbus.define("total", shards=1)
    class Both:
        state: int

        @shardbus.subscribes(Euros)
        @shardbus.subscribes(Room)
        def record(self, item: shardbus.SubscribedEvent[Paid | Posted]):
            self.state += item.event.amount

    with shardbus.Worker(node.address, [Both]):
        (failure,) = await_row(node, "total", source="order", parked=1)["failures"]
        assert "event 2: it has version 2" in failure["error"]


def test_a_class_with_upgrades_needs_a_method_of_its_own(node):
    class Both:
        state: int

        @shardbus.subscribes(Cents)
        @shardbus.subscribes("refund")
        def record(self, item: shardbus.SubscribedEvent[Paid]):
            self.state += item.event.amount

    with pytest.raises(shardbus.InvalidArgument, match="give 'order' a method of its own"):
        shardbus.Worker(node.address, [shardbus.define("both")(Both)])
