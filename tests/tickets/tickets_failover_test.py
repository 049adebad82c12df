"""The ticket shop under load, through a failover to an asynchronous standby that lacks commits."""

import concurrent.futures
import contextlib
import itertools
import threading

import pytest
from audit import check_ledger, check_seats, check_views
from buyers import OPEN_SEATS, PRICES
from daemons import PATIENCE, SLOWER
from postgres import Postgres
from provider import Provider
from replication import Standby
from shardbus import Rejected, Worker
from shop import STARTS, Shop
from tickets.cart import Cart
from tickets.client import BoxOffice
from tickets.order import Status
from tickets.show import Show
from waiting import wait_until

pytestmark = pytest.mark.full
SHOWS = [f"show-{number}" for number in range(20)]
GALA = "gala"  # for the scripted buyers
AT_ONCE = 4


def buy(office, cart, show, seat):
    """Starts over whenever the shop has forgotten the order. Returns the order's last status."""
    def attempt():
        order = office.order(cart)
        if order.status is Status.NOT_PLACED:
            try:
                office.choose(cart, show, [seat])
                office.checkout(cart, "visa")
            except Rejected as rejected:
                if rejected.reason == "seat_taken":
                    return order.status
                assert rejected.reason in ("checked_out", "no_seats")
        return order.finished and order.status

    return wait_until(attempt, f"order {cart} ends")


@contextlib.contextmanager
def crowd(office):
    """Two buyers want each seat. Yields a function that waits for further sales."""
    wishes = enumerate(itertools.cycle(itertools.product(SHOWS, OPEN_SEATS, range(2))))
    done, results = threading.Event(), []

    def visit():
        while not done.is_set():
            number, (show, seat, _) = next(wishes)
            results.append(buy(office, f"cart-{number}", show, seat))

    def progress():
        goal = results.count(Status.CONFIRMED) + 3 * AT_ONCE
        wait_until(lambda: any(one.result() for one in running if one.done())
                   or results.count(Status.CONFIRMED) >= goal, "the sales go on")

    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        running = [pool.submit(visit) for _ in range(AT_ONCE)]
        try:
            yield progress
        finally:
            done.set()
    for one in running:
        one.result()


def stored_orders(database):
    return {cart for [cart] in database.sql(
        "SELECT convert_from(id, 'UTF8') FROM shardbus.entities JOIN shardbus.types USING (type) "
        "WHERE name = 'order'")}


def start(shop):
    shop.start("a", "b")
    return BoxOffice(shop.client, timeout=2 * PATIENCE * SLOWER)


def both_hosts(primary, standby):
    return primary.url.replace(f":{primary.port}/", f":{primary.port},127.0.0.1:{standby.port}/")


def test_lost_commits_sell_no_seat_twice_and_charge_no_order_twice(tmp_path):
    with (Postgres() as primary, Standby(primary) as standby, Provider(seed=1) as provider,
          Shop(both_hosts(primary, standby), provider, tmp_path) as shop):
        office = start(shop)
        # Nobody hosts orders yet, so the standby gets this `place` but none of its effects.
        with Worker(shop.address, [Cart, Show]):
            shop.wait(types=("cart", "show"))
            for show in (GALA, *SHOWS):
                office.open_show(show, STARTS, PRICES, 3600)
            office.choose("replayed", GALA, ["A1"])
            office.checkout("replayed", "visa")
        standby.catch_up()
        standby.cut_off()

        for _ in shop:
            shop.join(TICKETS_PAYMENT_TIMEOUT="0.5")
        assert office.wait_for_order("replayed").status is Status.CONFIRMED
        for cart, seat in {"repeated": "A2", "forgotten": "A3", "changed": "A4"}.items():
            assert buy(office, cart, GALA, seat) is Status.CONFIRMED
        with crowd(office) as progress:
            progress()
            primary.kill()
            standby.promote()
            wait_until(lambda: "store.rolled_back" in shop.log(), "a node reports the loss")
            progress()
        for cart, seat in {"repeated": "A2", "rival": "A3", "changed": "A5"}.items():
            buy(office, cart, GALA, seat)
        shop.wait_outboxes_empty()
        assert shop.dead_letters() == []

        # New brokers know only what is stored.
        for node in shop:
            node.kill()
        office = start(shop)
        shop.wait(types=("order", "show"))
        orders = {cart: office.order(cart) for cart in stored_orders(standby)}
        check_seats(office, (GALA, *SHOWS), orders)
        check_views(office, (GALA, *SHOWS), orders)
        assert "forgotten" not in orders
        primary.start()
        lost = stored_orders(primary) - orders.keys()
        changed = orders.pop("changed")
        check_ledger(provider.ledger, orders, unsettled={"changed", *lost})
        assert changed.status is Status.NEEDS_REVIEW
        assert dict(office.show(GALA).sold) == {"A1": "replayed", "A2": "repeated", "A3": "rival"}
        print(f"{len(orders)} orders are settled, and {len(lost)} were lost")
