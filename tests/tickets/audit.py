"""Compares what the buyers were told, the entities, their views, and the payment ledger."""

import collections

from buyers import PRICES
from tickets.order import Status
from waiting import wait_until

LEDGER_OF = {
    Status.NOT_PLACED: [],
    Status.DECLINED: ["decline"],
    Status.CONFIRMED: ["charge"],
    Status.REFUNDED: ["charge", "refund"],
}


def audit(office, ledger, shows, visits):
    """`shows` has the Watcher of each show."""
    for show in shows:
        wait_until(lambda show=show: not office.show(show).holds, f"the holds of {show} expire")
    orders = {visit.cart: office.order(visit.cart) for visit in visits}
    check_seats(office, shows, orders)
    check_ledger(ledger, orders)
    for visit in visits:
        check_order(visit, orders[visit.cart])
    check_views(office, shows, orders)
    for watcher in shows.values():
        watcher.check(orders)


def check_views(office, shows, orders):
    rows = list(office.shows())
    assert sorted(row.id for row in rows) == sorted(shows)
    for show, sales in rows:
        sold = office.show(show).sold
        assert (sales.sold, sales.sold_out) == (len(sold), len(sold) == len(PRICES)), show
        assert sales.revenue == sum(PRICES[seat] for seat in sold), show
        assert [row.id for row in office.buyers(show)] == sorted(
            (cart for cart, order in orders.items()
             if show in order.lines and order.status is Status.CONFIRMED),
            key=lambda cart: (orders[cart].total, cart), reverse=True)
    for status in set(Status) - {Status.NOT_PLACED}:
        assert {cart: view["total"] for cart, view in office.orders(status)} == {
            cart: str(order.total) for cart, order in orders.items() if order.status is status}


def check_seats(office, shows, orders):
    owners = collections.defaultdict(list)
    for cart, order in orders.items():
        for show, line in order.lines.items() if order.status is Status.CONFIRMED else ():
            for seat in line.seats:
                owners[show, seat].append(cart)
    sold_twice = {seat: carts for seat, carts in owners.items() if len(carts) > 1}
    assert not sold_twice

    def sold():
        return {(show, seat): [cart] for show in shows
                for seat, cart in office.show(show).sold.items()}

    # An order can end before its shows have handled its `release`.
    wait_until(lambda: sold().keys() <= owners.keys(), "only confirmed orders have seats")
    assert sold() == owners


def check_ledger(ledger, orders, unsettled=()):
    """The `unsettled` carts may have one charge that none of the orders accounts for."""
    entries = collections.defaultdict(list)
    for entry in ledger.entries():
        entries[entry.reference].append(entry)
    charged_twice = {cart: found for cart, found in entries.items()
                     if sum(entry.kind == "charge" for entry in found) > 1}
    assert not charged_twice
    assert entries.keys() <= {*orders, *unsettled}
    for cart, order in orders.items():
        price = sum(PRICES[seat] for line in order.lines.values() for seat in line.seats)
        expected = [(kind, 100 * price) for kind in LEDGER_OF[order.status]]
        assert [(entry.kind, entry.amount) for entry in entries[cart]] == expected, (cart, order)


def check_order(visit, order):
    assert order.status is visit.status, (visit, order)
    assert visit.expected in (None, order.status), (visit, order)
    if visit.checkouts:
        assert {show: line.seats for show, line in order.lines.items()} == visit.seats, visit
        assert order.card == visit.card, visit
        assert (order.status is Status.DECLINED) == (visit.card == "declined"), visit
