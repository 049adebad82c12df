"""A sale in which far more buyers want one show than it can serve."""

import asyncio
import collections
import time
from decimal import Decimal

import pytest
import shardbus
from audit import check_seats
from daemons import PATIENCE, SLOWER
from provider import Provider
from shop import STARTS, Shop
from tickets import settings
from tickets.cart import Cart
from tickets.order import Order, Status
from tickets.rush import Rush, WaitingRoom
from tickets.show import Show


@shardbus.host("show", shards=32, persistence="state", view=True)
class SlowShow(Show):
    """It is overloaded on any machine."""

    def hold(self, cart: str, seats: list[str]) -> Decimal:
        time.sleep(0.02 * SLOWER)
        return super().hold(cart, seats)


@shardbus.host("show", shards=32, persistence="state", view=True)
class RefusingShow(Show):
    def hold(self, cart: str, seats: list[str]) -> Decimal:
        raise shardbus.Refusal(shardbus.Overloaded())


@pytest.fixture(name="shop")
def fixture_shop(tmp_path, monkeypatch, show, seats):
    with Provider(seed=0) as provider, Shop(f"sqlite:{tmp_path}/db", provider, tmp_path) as shop:
        provider.failure_rate = 0
        monkeypatch.setattr(settings, "PAYMENTS", provider.address)
        shop.worker(shop.add("a"), [Cart, Order, show])
        shop.wait(types=("cart", "order", "show"))
        shop.office.open_show("gala", STARTS, {f"A{n}": Decimal(30) for n in range(seats)}, 3600)
        yield shop


async def rush(shop, room, buyers, patience):
    """Two front ends, which know nothing of each other's sales."""
    async with await shardbus.connect_async(shop.address, timeout=PATIENCE) as bus:
        east, west = await asyncio.gather(*(
            Rush(bus, "gala", room, patience).run([f"{side}-{n}" for n in range(buyers // 2)])
            for side in ("east", "west")))
    return east | west


@pytest.mark.parametrize("show, seats, buyers", [
    (SlowShow, 30, 160), pytest.param(SlowShow, 300, 1000, marks=pytest.mark.full)])
def test_an_overloaded_show_sells_each_seat_once(shop, seats, buyers):
    room = WaitingRoom(timeout=SLOWER)
    told = asyncio.run(rush(shop, room, buyers, 6 * PATIENCE * SLOWER))
    assert collections.Counter(told.values()) == {"confirmed": seats, "sold out": buyers - seats}
    orders = {cart: shop.office.order(cart) for cart in told}
    assert {cart: order.status for cart, order in orders.items()} == {
        cart: Status.CONFIRMED if told[cart] == "confirmed" else Status.NOT_PLACED for cart in told}
    check_seats(shop.office, ["gala"], orders)
    assert sorted((entry.reference, entry.kind) for entry in shop.provider.ledger.entries()) == [
        (cart, "charge") for cart in sorted(told) if told[cart] == "confirmed"]
    assert shop.dead_letters() == []
    assert room.refusals > 0


@pytest.mark.parametrize("show, seats", [(RefusingShow, 1)])
def test_a_cart_passes_on_its_shows_refusal(shop):
    with pytest.raises(shardbus.Overloaded):
        shop.office.choose("ann", "gala", ["A0"])
    assert set(asyncio.run(rush(shop, WaitingRoom(), 2, 0.2)).values()) == {"gave up"}
    assert not shop.provider.ledger.entries()
