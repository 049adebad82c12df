"""The shop's command line."""

import argparse
import asyncio
import sys
import uuid
from collections import Counter
from decimal import Decimal

import shardbus

from . import settings, values
from .client import BoxOffice
from .order import Line, OrderState, Status
from .rush import Rush, WaitingRoom


def row(text: str) -> dict[str, Decimal]:
    """Reads a row such as A:10:49.50, which has the seats A1 to A10."""
    name, count, price = text.split(":")
    return {f"{name}{number}": values.money(price) for number in range(1, int(count) + 1)}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m tickets", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    command = commands.add_parser("open", help="put a show on sale")
    command.add_argument("show")
    command.add_argument("starts", type=values.time, help="such as 2030-05-01T20:00")
    command.add_argument("rows", type=row, nargs="+", metavar="ROW:SEATS:PRICE")
    command.add_argument("--hold-seconds", type=float, default=600)
    commands.add_parser("shows", help="list the shows")
    commands.add_parser("report", help="print the sales, and the orders that need review")
    commands.add_parser("sales", help="list the sales ledger, whose worker must be running")
    commands.add_parser("seats", help="list the seats of a show").add_argument("show")
    command = commands.add_parser("choose", help="hold seats of a show in a cart")
    command.add_argument("cart")
    command.add_argument("show")
    command.add_argument("seats", nargs="+")
    command = commands.add_parser("checkout", help="pay for a cart and wait for the result")
    command.add_argument("cart")
    command.add_argument("--card", default="visa",
                         help='"declined" is declined, and "transfer" pays through the webhook')
    commands.add_parser("order", help="print the order of a cart").add_argument("cart")
    commands.add_parser("issue", help="print its tickets (release 2)").add_argument("cart")
    commands.add_parser("forget", help="purge its order and card token").add_argument("cart")
    command = commands.add_parser("rush", help="let many buyers compete for the seats of a show")
    command.add_argument("show")
    command.add_argument("--buyers", type=int, default=1000, help="default: %(default)s")
    return parser.parse_args()


def print_lines(lines: dict[str, Line]) -> None:
    for show, line in lines.items():
        print(show, *line.seats, line.price)


def print_order(order: OrderState) -> int:
    print_lines(order.lines)
    print(order.status.value)
    return 0 if order.status is Status.CONFIRMED else 1


def print_report(office: BoxOffice) -> None:
    for show, sales in office.shows():
        print(show, f"{sales.sold} of {sales.seats} sold for {sales.revenue}")
    for order in office.orders(Status.NEEDS_REVIEW):
        print("order", order.id, "needs review")


def print_sales(office: BoxOffice) -> None:
    for cart, checkout in office.sales():
        print(checkout.at.isoformat(timespec="seconds"), cart, checkout.total)


async def rush(show: str, buyers: int) -> None:
    room, carts = WaitingRoom(), [uuid.uuid4().hex for _ in range(buyers)]
    async with await shardbus.connect_async(settings.NODES, client_key=settings.CLIENT_KEY,
                                            server_key=settings.SERVER_KEY) as bus:
        told = await Rush(bus, show, room).run(carts)
    for outcome, count in sorted(Counter(told.values()).items()):
        print(count, outcome)
    print(f"buyers were asked to wait {room.refusals} times", file=sys.stderr)


def run(office: BoxOffice, options: argparse.Namespace) -> int:
    if options.command == "open":
        prices = {seat: price for seats in options.rows for seat, price in seats.items()}
        office.open_show(options.show, options.starts, prices, options.hold_seconds)
    elif options.command == "shows":
        for show, sales in office.shows():
            print(sales.starts.isoformat(timespec="minutes"), show)
    elif options.command == "report":
        print_report(office)
    elif options.command == "sales":
        print_sales(office)
    elif options.command == "seats":
        for seat in office.seats(options.show):
            print(seat.name, seat.price, seat.status)
    elif options.command == "choose":
        print_lines(office.choose(options.cart, options.show, options.seats).lines)
    elif options.command == "checkout":
        office.checkout(options.cart, options.card)
        return print_order(office.wait_for_order(options.cart))
    elif options.command == "forget":
        office.forget(options.cart)
    elif options.command == "rush":
        asyncio.run(rush(options.show, options.buyers))
    elif options.command == "issue":
        print(*office.tickets(options.cart), sep="\n")
    else:
        return print_order(office.order(options.cart))
    return 0


def main() -> int:
    options = parse_arguments()
    try:
        with shardbus.connect(settings.NODES, timeout=30, client_key=settings.CLIENT_KEY,
                              server_key=settings.SERVER_KEY) as bus:
            return run(BoxOffice(bus), options)
    except shardbus.Rejected as rejected:
        print(f"{rejected.reason}: {rejected.details}", file=sys.stderr)
    except shardbus.ShardbusError as error:
        print(f"error: {error}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
