"""A show owns its seats. It handles one message at a time, so no seat can go to two buyers."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from decimal import Decimal

import shardbus
from shardbus import Rejected


@dataclass
class Seat:
    name: str
    price: Decimal
    status: str  # "free", "held" or "sold"


@dataclass
class Sales:
    starts: datetime
    seats: int
    sold: int
    sold_out: bool
    revenue: Decimal


@dataclass
class Hold:
    seats: list[str]
    expires: datetime


@dataclass
class ShowState:
    """Of a Map, only the changed entries are written, so a large show is not slower to sell."""

    starts: datetime | None = None
    hold_seconds: float = 0
    prices: shardbus.Map[str, Decimal] = field(default_factory=shardbus.Map)  # by seat
    holds: dict[str, Hold] = field(default_factory=dict)  # by cart
    sold: shardbus.Map[str, str] = field(default_factory=shardbus.Map)  # the order, by seat
    revenue: Decimal = Decimal("0.00")  # of those seats, so that the view need not add them up

    def taken(self, cart: str = "", among: list[str] | None = None) -> set[str]:
        """Returns the seats that are sold, or held for any other cart than this one."""
        held = {seat for other, hold in self.holds.items() if other != cart for seat in hold.seats}
        seats = self.prices if among is None else among
        return {seat for seat in seats if seat in self.sold or seat in held}

    def price(self, seats: list[str]) -> Decimal:
        return sum((self.prices[seat] for seat in seats), Decimal(0))


@shardbus.define("show", shards=32, view=True)
class Show:
    state: ShowState

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def open(self, starts: datetime, prices: dict[str, Decimal], hold_seconds: float) -> None:
        if self.state.prices:
            raise Rejected("show_exists", f"{self.ctx.id} is already on sale")
        if not prices or not hold_seconds > 0:
            raise Rejected("invalid_show", "a show needs seats and a positive hold time")
        self.state = ShowState(starts, hold_seconds, shardbus.Map(prices))

    def hold(self, cart: str, seats: list[str]) -> Decimal:
        """Replaces the cart's hold and returns the price. It is safe to repeat."""
        state = self.get()
        if unknown := {seat for seat in seats if seat not in state.prices}:
            raise Rejected("no_such_seat", " ".join(sorted(unknown)))
        if taken := state.taken(cart, seats):
            raise Rejected("seat_taken", " ".join(sorted(taken)))
        expires = self.ctx.now + timedelta(seconds=state.hold_seconds)
        state.holds[cart] = Hold(seats, expires)
        self.ctx.set_reminder(cart, expires, "expire", cart)  # which replaces an earlier one
        return state.price(seats)

    def expire(self, cart: str) -> None:
        self.state.holds.pop(cart, None)

    def sell(self, order: str, seats: list[str]) -> None:
        """Sells to a paid order. If its hold has expired, the seats may still be free."""
        available = not self.state.taken(order, seats)
        if available:
            self.state.sold.update(dict.fromkeys(seats, order))
            self.state.revenue += self.state.price(seats)
        self._end_hold(order)
        self.ctx.entity("order", order).tell("settle", {"show": self.ctx.id, "sold": available})

    def release(self, order: str) -> None:
        """Frees all that a failed order has held or bought."""
        self._end_hold(order)
        for seat in [seat for seat, owner in self.state.sold.items() if owner == order]:
            del self.state.sold[seat]
            self.state.revenue -= self.state.prices[seat]

    @shardbus.read_only(coalesce=True)  # buyers who load the seat map together share one read
    def map(self) -> list[Seat]:
        """What buyers watch. Unlike the state, it names nobody's cart."""
        state = self.get()
        taken = state.taken()
        return [Seat(seat, price,
                     "sold" if seat in state.sold else "held" if seat in taken else "free")
                for seat, price in state.prices.items()]

    def view(self) -> Sales | None:
        """The show's row in the list of shows and in the sales report."""
        state = self.state
        if state.starts is None:
            return None
        seats, sold = len(state.prices), len(state.sold)
        return Sales(state.starts, seats, sold, sold == seats, state.revenue)

    @shardbus.read_only
    def get(self) -> ShowState:
        if not self.state.prices:
            raise Rejected("no_such_show", self.ctx.id)
        return self.state

    def _end_hold(self, cart: str) -> None:
        self.state.holds.pop(cart, None)
        self.ctx.cancel_reminder(cart)
