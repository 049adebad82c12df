"""The shop as its front ends see it. Calls are retried through crashes, and may raise Rejected."""

import time
from datetime import datetime
from decimal import Decimal
from typing import Any, TypeVar

import shardbus

from .cart import CartState
from .catalog import CATALOG_ID
from .order import OrderState
from .show import ShowState

Reply = TypeVar("Reply")


class BoxOffice:
    def __init__(self, bus: shardbus.Client, timeout: float = 60) -> None:
        self._bus = bus
        self._timeout = timeout

    def open_show(self, show: str, starts: datetime, prices: dict[str, Decimal],
                  hold_seconds: float) -> None:
        self._ask(object, "show", show, "open", starts=starts, prices=prices,
                  hold_seconds=hold_seconds)

    def shows(self) -> dict[str, datetime]:
        return self._ask(dict[str, datetime], "catalog", CATALOG_ID, "get")

    def show(self, show: str) -> ShowState:
        return self._ask(ShowState, "show", show, "get")

    def choose(self, cart: str, show: str, seats: list[str]) -> CartState:
        return self._ask(CartState, "cart", cart, "choose", show=show, seats=seats)

    def checkout(self, cart: str, card: str) -> None:
        self._ask(object, "cart", cart, "checkout", card=card)

    def order(self, cart: str) -> OrderState:
        return self._ask(OrderState, "order", cart, "get")

    def wait_for_order(self, cart: str) -> OrderState:
        """Returns the finished order, or the unfinished one after the timeout."""
        deadline, pause = time.monotonic() + self._timeout, 0.05
        # An entity cannot push its changes to a client, so this polls.
        while True:
            time.sleep(pause)
            order = self.order(cart)
            if order.finished or time.monotonic() > deadline:
                return order
            pause = min(2 * pause, 0.5)

    def _ask(self, reply_type: type[Reply], type_name: str, entity_id: str, method: str,
             **payload: Any) -> Reply:
        reply: Reply = self._bus.entity(type_name, entity_id).ask(
            method, payload, self._timeout, reply_type=reply_type, retry=shardbus.RetryPolicy())
        return reply
