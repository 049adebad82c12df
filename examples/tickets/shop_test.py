"""The shop's tests. Run them with `python3 -m pytest examples/tickets`."""

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from decimal import Decimal
from unittest.mock import Mock, patch

import pytest
from shardbus import Rejected, define
from shardbus.testing import Cluster

from . import payments
from .cart import Cart
from .client import BoxOffice
from .demand import Demand
from .next_release import DroppingCart, OrderV2
from .order import Line, Order, Status
from .sales_ledger import LedgerEntry
from .show import Show

HOLD = timedelta(minutes=15)
PRICE = Decimal("49.50")


@contextmanager
def shop(charge: Mock) -> Iterator[Cluster]:
    """A show with one seat, which Ann has in her cart. `charge` replaces the payment service."""
    with patch.object(payments, "charge", charge), Cluster([Cart, Order, Show]) as cluster:
        starts = cluster.now + timedelta(days=30)
        cluster.entity(Show, "carmen").call.open(starts, {"A1": PRICE}, HOLD.total_seconds())
        cluster.entity(Cart, "ann").ask("choose", {"show": "carmen", "seats": ["A1"]})
        yield cluster


def seat(cluster: Cluster) -> str:
    return cluster.entity(Show, "carmen").call.map()[0].status


def order(cluster: Cluster) -> Status:
    return cluster.entity(Order, "ann").call.get().status


def test_a_seat_is_held_for_15_minutes() -> None:
    with shop(Mock(return_value=7)) as cluster:
        bob, wish = cluster.entity(Cart, "bob"), {"show": "carmen", "seats": ["A1"]}
        cluster.advance(HOLD - timedelta(seconds=1))
        assert seat(cluster) == "held"
        with pytest.raises(Rejected, match="seat_taken"):
            bob.ask("choose", wish)
        cluster.advance(1)
        assert seat(cluster) == "free"
        bob.ask("choose", wish)
        bob.ask("checkout", "card")
        cluster.settle()
        sales = cluster.entity(Show, "carmen").call.view()
        assert sales and (sales.sold, sales.revenue) == (1, PRICE)


def test_a_failing_payment_is_repeated_and_then_frees_the_seat() -> None:
    charge = Mock(side_effect=[payments.NoAnswer, payments.NoAnswer, payments.Declined])
    with shop(charge) as cluster:
        cluster.entity(Cart, "ann").ask("checkout", "card")
        cluster.settle()
        assert (order(cluster), seat(cluster), charge.call_count) == (Status.CHARGING, "held", 1)
        cluster.advance(60)
        assert (order(cluster), seat(cluster), charge.call_count) == (Status.DECLINED, "free", 3)


def test_a_crash_in_mid_checkout_charges_once() -> None:
    charging, crashed = threading.Event(), threading.Event()

    def answer_after_the_crash(*_: object) -> int:
        charging.set()
        crashed.wait(60)
        return 7

    charge = Mock(side_effect=answer_after_the_crash)
    with shop(charge) as cluster:
        cluster.entity(Cart, "ann").ask("checkout", "card")
        assert charging.wait(60)
        cluster.crash()
        crashed.set()
        cluster.settle()
        assert (order(cluster), seat(cluster)) == (Status.CONFIRMED, "sold")
        first, second = charge.call_args_list
        assert first == second  # the service sees one idempotency key
        assert [row.id for row in cluster.client.query(Show, {"sold_out": True})] == ["carmen"]
        assert cluster.dead_letters() == []


def test_tickets_outlast_a_rollback() -> None:
    with shop(Mock(return_value=7)) as cluster:
        cluster.deploy([OrderV2])
        cluster.entity(Cart, "ann").ask("checkout", "card")
        cluster.settle()
        cluster.deploy([Order])
        assert order(cluster) == Status.CONFIRMED
        cluster.deploy([OrderV2])
        assert cluster.entity(OrderV2, "ann").call.get().tickets == ["carmen/A1/ann"]


def test_a_rejected_order_of_several_lines_leaves_nothing_behind() -> None:
    rejected, finished = threading.Event(), threading.Event()

    @define("cart", persistence="state")
    class GroupCart(Cart):
        async def choose_all(self, shows: list[str]) -> None:
            await asyncio.gather(*map(self._add_line, shows))

        async def _add_line(self, name: str) -> None:
            show = self.ctx.entity("show", name)
            await show.ask_async("get")  # an unknown show rejects this
            await self.ctx.blocking(rejected.wait, 60)  # the good line is the slower one
            try:
                self.state.lines[name] = Line(["A1"], PRICE)
                show.tell("hold", {"cart": self.ctx.id, "seats": ["A1"]})
            finally:
                finished.set()

    with Cluster([GroupCart, Show], recover=False) as cluster:
        cluster.entity(Show, "carmen").call.open(cluster.now, {"A1": PRICE}, HOLD.total_seconds())
        cart = cluster.entity(GroupCart, "ann")
        cart.ask("choose_all", [])
        with pytest.raises(Rejected, match="no_such_show"):
            cart.ask("choose_all", ["carmen", "tosca"])
        rejected.set()
        assert finished.wait(60)
        cluster.settle()
        assert seat(cluster) == "free"
        with pytest.raises(Rejected, match="no_seats"):
            cart.ask("checkout", "card")


def test_a_sales_ledger_that_is_added_later_catches_up() -> None:
    with shop(Mock(side_effect=[7, payments.Declined, 8])) as cluster:
        office, sold_at = BoxOffice(cluster.client), cluster.now
        office.checkout("ann", "card")
        cluster.advance(timedelta(days=1))
        cluster.deploy([LedgerEntry, DroppingCart, OrderV2])
        cluster.settle()
        ((cart, checkout),) = office.sales()
        assert (cart, checkout.total) == ("ann", PRICE)
        assert abs(checkout.at - sold_at) < timedelta(hours=1)

        for show in ("tosca", "aida"):
            office.open_show(show, cluster.now + timedelta(days=30), {"A1": Decimal(20)}, 600)
        office.choose("cleo", "aida", ["A1"])
        cluster.entity(DroppingCart, "cleo").call.drop("aida")
        for buyer in ("bob", "cleo"):  # Bob's card is declined
            office.choose(buyer, "tosca", ["A1"])
            office.checkout(buyer, "card")
            cluster.settle()
        assert [(row.id, row.view.total) for row in office.sales()] == [
            ("ann", PRICE), ("cleo", 20)]


def test_demand_is_counted_from_the_start_of_a_campaign() -> None:
    with shop(Mock(return_value=7)) as cluster:  # Ann has chosen a seat
        office = BoxOffice(cluster.client)
        office.open_show("tosca", cluster.now + timedelta(days=30),
                         dict.fromkeys(("A1", "A2", "A3"), PRICE), 600)
        cluster.advance(timedelta(minutes=1))
        cluster.deploy([Demand])
        office.choose("ann", "tosca", ["A1"])
        office.choose("bob", "tosca", ["A2", "A3"])
        cluster.settle()
        assert cluster.entity(Demand, "all").call.seats() == {"tosca": 3}
