"""A cart collects seats of one or more shows. It is used once, and its order gets the same id."""

from __future__ import annotations

from dataclasses import dataclass, field
from decimal import Decimal

import shardbus
from shardbus import Rejected

from .order import Line


@dataclass
class CartState:
    lines: dict[str, Line] = field(default_factory=dict)  # by show
    checked_out: bool = False


@dataclass
class Chosen:
    show: str
    line: Line


@dataclass
class CheckedOut:
    pass


@shardbus.define("cart", shards=32)
class Cart:
    """It has `apply`, so its events are stored: they show what the buyer tried."""

    state: CartState

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    async def choose(self, show: str, seats: list[str]) -> CartState:
        """Holds these seats in place of any that the cart had for the show."""
        self._check_open()
        if not seats:
            raise Rejected("no_seats", "choose at least one seat")
        seats = sorted(set(seats))
        self.ctx.emit(Chosen(show, Line(seats, await self._hold(show, seats))))
        return self.state

    async def checkout(self, card: str) -> None:
        """Places the order. A second checkout does nothing."""
        await self._place_order(card=card)

    def apply(self, event: Chosen | CheckedOut) -> None:
        if isinstance(event, Chosen):
            self.state.lines[event.show] = event.line
        else:
            self.state.checked_out = True

    def _check_open(self) -> None:
        if self.state.checked_out:
            raise Rejected("checked_out", f"cart {self.ctx.id} is closed; use a new cart")

    async def _place_order(self, **details: str) -> None:
        if self.state.checked_out:
            return
        if not self.state.lines:
            raise Rejected("no_seats", f"cart {self.ctx.id} is empty")
        # Renewing the holds gives the payment time, and charges nobody for seats that are gone.
        for show, line in self.state.lines.items():
            await self._hold(show, line.seats)
        self.ctx.emit(CheckedOut())
        # The tell is committed together with the event, so the order is placed exactly once.
        order = self.ctx.entity("order", self.ctx.id)
        order.tell("place", {"lines": self.state.lines, **details})

    async def _hold(self, show: str, seats: list[str]) -> Decimal:
        # An ask is not part of the cart's commit. A hold that a crash leaves behind just expires.
        # If the show rejects the hold, the cart's caller gets that rejection.
        try:
            price: Decimal = await self.ctx.entity("show", show).ask_async(
                "hold", {"cart": self.ctx.id, "seats": seats}, timeout=30, reply_type=Decimal,
                retry=shardbus.RetryPolicy(max_attempts=2))
        except shardbus.ShardbusError as error:
            if error.retry == "no":
                raise
            # Left alone, this would be `handler_failed`, which no front end tries again.
            busy = shardbus.Overloaded(f"{show} is busy ({error.name}); try again")
            raise shardbus.Refusal(error if error.may_have_happened else busy) from error
        return price
