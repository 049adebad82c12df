"""The next release of the order, which issues tickets, and the release that takes that back.

A real shop would edit order.py. Subclasses let this one run all its releases side by side.
"""

from dataclasses import dataclass, field, fields
from typing import Any

import shardbus

from .order import Order, OrderState, Status, host_orders


@dataclass
class OrderStateV2(OrderState):
    tickets: list[str] = field(default_factory=list)


@host_orders(version=2)
class OrderV2(Order):
    state: OrderStateV2

    def upgrade_state(self, version: int, state: dict[str, Any]) -> dict[str, Any]:
        return {**state, "tickets": []}

    def settle(self, show: str, sold: bool) -> None:
        super().settle(show, sold)
        if self.state.status is Status.CONFIRMED:
            self._continue_with("issue")

    def issue(self) -> list[str]:
        """Returns the tickets, also of an order that release 1 has confirmed."""
        if self.state.status is not Status.CONFIRMED:
            raise shardbus.Rejected("not_confirmed", f"order {self.ctx.id} has no tickets")
        self.state.tickets = [f"{show}/{seat}/{self.ctx.id}"
                              for show, line in self.state.lines.items() for seat in line.seats]
        return self.state.tickets

    @shardbus.read_only
    def get(self) -> OrderState:
        """Keeps its reply as it was, for the front ends of release 1."""
        return OrderState(*(getattr(self.state, old.name) for old in fields(OrderState)))


class RolledBackOrder(OrderV2):
    """Behaves as release 1. It keeps version 2 and `issue` for what the canary has stored."""

    def settle(self, show: str, sold: bool) -> None:
        Order.settle(self, show, sold)
