"""The shop as its front ends see it. Asks are retried through crashes, and may raise Rejected."""

import time
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime
from decimal import Decimal
from typing import TypeVar, cast

import shardbus

from .cart import Cart, CartState
from .next_release import OrderV2
from .order import Order, OrderState, Status
from .sales_ledger import Checkout, LedgerEntry
from .show import Sales, Seat, Show, ShowState

Hosted = TypeVar("Hosted")


class BoxOffice:
    def __init__(self, bus: shardbus.Client, timeout: float = 60) -> None:
        self._bus = bus
        self._timeout = timeout

    def open_show(self, show: str, starts: datetime, prices: dict[str, Decimal],
                  hold_seconds: float) -> None:
        self._entity(Show, show).call.open(starts, prices, hold_seconds)

    def shows(self) -> Iterator[shardbus.Row]:
        """Yields each show with its Sales, the earliest first."""
        return self._bus.query(Show, order_by="starts", view_type=Sales, timeout=self._timeout)

    def orders(self, status: Status) -> Iterator[shardbus.Row]:
        return self._bus.query(Order, where={"status": status}, timeout=self._timeout)

    def sales(self) -> Iterator[shardbus.Row]:
        """Yields the sales ledger's Checkout for each confirmed order, the earliest first."""
        confirmed = {order.id for order in self.orders(Status.CONFIRMED)}
        rows = self._bus.query(LedgerEntry, order_by="at", view_type=Checkout,
                               timeout=self._timeout)
        return (row for row in rows if row.id in confirmed)

    def buyers(self, show: str) -> Iterator[shardbus.Row]:
        """Yields the orders of a show that are paid or being paid, the largest first."""
        paying = [Status.CHARGING, Status.AWAITING_TRANSFER, Status.BUYING, Status.CONFIRMED]
        return self._bus.query(Order, [("shows", "contains", show), ("status", "in", paying)],
                               order_by="total", descending=True, timeout=self._timeout)

    def seats(self, show: str) -> list[Seat]:
        return self._entity(Show, show).call.map()

    def show(self, show: str) -> ShowState:
        return self._entity(Show, show).call.get()

    def choose(self, cart: str, show: str, seats: list[str]) -> CartState:
        # Without shardbus.mypy_plugin, a type checker expects a coroutine from an async handler.
        return cast(CartState, self._entity(Cart, cart).call.choose(show, seats))

    def checkout(self, cart: str, card: str) -> None:
        _ = self._entity(Cart, cart).call.checkout(card)

    def order(self, cart: str) -> OrderState:
        return self._entity(Order, cart).call.get()

    def tickets(self, cart: str) -> list[str]:
        """Needs a worker of release 2."""
        return self._entity(OrderV2, cart).call.issue()

    def wait_for_order(self, cart: str) -> OrderState:
        """Returns the finished order, or the unfinished one after the timeout."""
        deadline = time.monotonic() + self._timeout
        with self._entity(Order, cart).watch("get", reply_type=OrderState) as watch:
            order: OrderState = watch.next(self._timeout)
            with suppress(shardbus.Timeout):
                while not order.finished:
                    order = watch.next(deadline - time.monotonic())
        return order

    def forget(self, cart: str) -> None:
        """Purges the order, with its card token. After an error, call it again."""
        status = self.order(cart).status
        # An interrupted purge can leave an order that is "not placed" but has stored replies.
        if status not in (Status.CONFIRMED, Status.DECLINED, Status.REFUNDED, Status.NOT_PLACED):
            raise shardbus.Rejected("order_open", f"the status is {status.value}")
        # The cart stays closed, because a new order with its id would get the old payment.
        self._bus.entity("$node", "").ask(
            "purge", {"type": "order", "id": cart}, timeout=self._timeout)

    def _entity(self, cls: type[Hosted], entity_id: str) -> shardbus.TypedEntity[Hosted]:
        return self._bus.entity(cls, entity_id).with_options(
            timeout=self._timeout, retry=shardbus.RetryPolicy())
