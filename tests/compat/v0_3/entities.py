"""Entity types of an application that was written against shardbus 0.3.0."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Optional

import shardbus


@dataclass
class ShowState:
    seats: shardbus.Map[str, Decimal] = field(default_factory=shardbus.Map)
    closed: Optional[datetime] = None
    given_up: str = ""


@shardbus.host("show", shards=2, persistence="state", view=True, validate=True, max_concurrency=8)
class Show:
    state: ShowState

    def __init__(self, ctx, notify=print):
        self.ctx, self.notify = ctx, notify

    def sell(self, seat: str, price: Decimal = Decimal("12.50")) -> Decimal:
        if seat in self.state.seats:
            raise shardbus.Rejected("seat_taken", {"seat": seat})
        self.state.seats[seat] = price
        return sum(self.state.seats.values())

    def open(self):
        self.ctx.set_reminder("end", timedelta(days=1), "close")

    def close(self):
        self.state.closed = self.ctx.now
        self.ctx.entity("show", "bank").tell("charge", 5)

    @shardbus.redelivery(shardbus.Redelivery(max_attempts=2, backoff=0.001))
    def charge(self, amount: int):
        self.notify((self.ctx.caller.id, self.ctx.message_id))
        raise ConnectionError

    @shardbus.on_dead_letter
    def give_up(self, letter: shardbus.DeadLetter):
        self.state.given_up = f"{letter.id} {letter.method} {letter.payload}"

    @shardbus.cancellable
    def report(self):
        self.notify("started")
        self.notify(self.ctx.wait_cancelled(60))

    @shardbus.read_only(coalesce=True)
    def sold(self) -> int:
        return len(self.state.seats)

    @shardbus.read_only
    def get(self) -> ShowState:
        return self.state

    def view(self):
        return {"sold": len(self.state.seats)}
