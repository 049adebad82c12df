"""The next release, which issues tickets, and a variant of it in which a buyer can drop a show.

Both only add things, so they keep the version, and the first release can take over again.
A real shop would edit cart.py and order.py. Subclasses let this one run its releases side by side.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import shardbus

from .cart import Cart, CheckedOut, Chosen
from .order import Line, Order, OrderState, Status


@dataclass
class OrderStateV2(OrderState):
    email: str = ""  # where the tickets go
    tickets: list[str] = field(default_factory=list)


class OrderV2(Order):
    state: OrderStateV2

    def place(self, lines: dict[str, Line], card: str, email: str = "") -> None:
        super().place(lines, card)
        self.state.email = email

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
    def get(self) -> OrderStateV2:
        return self.state


class CartV2(Cart):
    async def checkout(self, card: str, email: str = "") -> None:
        await self._place_order(card=card, email=email)


@dataclass
class Dropped:
    show: str


class DroppingCart(CartV2):
    """Release 1 cannot replay the new event, so a cart that has one waits during a rollback."""

    def drop(self, show: str) -> None:
        self._check_open()
        if show in self.state.lines:
            self.ctx.emit(Dropped(show))
            self.ctx.entity("show", show).tell("expire", self.ctx.id)

    def apply(self, event: Chosen | CheckedOut | Dropped) -> None:
        if isinstance(event, Dropped):
            del self.state.lines[event.show]
        else:
            super().apply(event)
