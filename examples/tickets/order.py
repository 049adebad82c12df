"""An order takes the payment and then buys the seats, or gives the money back.

Each step is a stored message that is committed with the state before it, so the order goes on
after any crash. A step that was interrupted runs again, including its call to the payment service.
"""

import logging
from dataclasses import dataclass, field
from decimal import Decimal
from enum import Enum

import shardbus

from . import payments

FIRST_RETRY_SECONDS = 0.2
LONGEST_RETRY_SECONDS = 30

log = logging.getLogger(__name__)


class Status(Enum):
    NOT_PLACED = "not placed"
    CHARGING = "charging"
    BUYING = "buying"
    REFUNDING = "refunding"
    CONFIRMED = "confirmed"
    DECLINED = "declined"
    REFUNDED = "refunded"


@dataclass
class Line:
    seats: list[str]
    price: Decimal


@dataclass
class OrderState:
    status: Status = Status.NOT_PLACED
    lines: dict[str, Line] = field(default_factory=dict)  # by show
    card: str = ""  # a token of the payment service
    charge: int = 0  # its id at the payment service
    sold: dict[str, bool] = field(default_factory=dict)  # the answer of each show
    retries: int = 0

    @property
    def total(self) -> Decimal:
        return sum((line.price for line in self.lines.values()), Decimal(0))

    @property
    def finished(self) -> bool:
        return self.status in (Status.CONFIRMED, Status.DECLINED, Status.REFUNDED)


@shardbus.host("order", shards=32, persistence="state", idle_timeout=300, slow_handler=None,
               max_concurrency=64)  # on each broker, to protect the payment service
class Order:
    state: OrderState

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def place(self, lines: dict[str, Line], card: str) -> None:
        self.state = OrderState(Status.CHARGING, lines, card)
        self._continue_with("charge")

    async def charge(self, key: str = "") -> None:
        key = key or self.ctx.message_id  # the same if a crash makes this step run again
        try:
            self.state.charge = await self.ctx.blocking(
                payments.charge, key, self.ctx.id, self.state.card, self.state.total)
        except payments.NoAnswer as error:
            # The card may have been charged, so giving up is not an option.
            self._retry("charge", key, error)
        except payments.Declined:
            self.state.status = Status.DECLINED
            self._release_seats()
        else:
            self.state.status = Status.BUYING
            for show, line in self.state.lines.items():
                sale = {"order": self.ctx.id, "seats": line.seats}
                self.ctx.entity("show", show).tell("sell", sale)

    def settle(self, show: str, sold: bool) -> None:
        """Takes a show's answer to `sell`. The buyer gets all seats of the order, or none."""
        self.state.sold[show] = sold
        if len(self.state.sold) < len(self.state.lines):
            return
        if all(self.state.sold.values()):
            self.state.status = Status.CONFIRMED
        else:
            self.state.status = Status.REFUNDING
            self._release_seats()
            self._continue_with("refund")

    async def refund(self, key: str = "") -> None:
        key = key or self.ctx.message_id
        try:
            await self.ctx.blocking(payments.refund, key, self.state.charge)
        except payments.NoAnswer as error:
            self._retry("refund", key, error)
        else:
            self.state.status = Status.REFUNDED

    @shardbus.read_only
    def get(self) -> OrderState:
        return self.state

    def _release_seats(self) -> None:
        for show in self.state.lines:
            self.ctx.entity("show", show).tell("release", {"order": self.ctx.id})

    def _continue_with(self, step: str) -> None:
        self.ctx.entity("order", self.ctx.id).tell(step)

    def _retry(self, step: str, key: str, error: Exception) -> None:
        """Runs the step again later. Raising would make its message a dead letter."""
        delay = min(FIRST_RETRY_SECONDS * 2 ** self.state.retries, LONGEST_RETRY_SECONDS)
        log.warning("order %s: %s failed (%s); next try in %g s", self.ctx.id, step, error, delay)
        if delay < LONGEST_RETRY_SECONDS:
            self.state.retries += 1
        self.ctx.set_reminder("retry", delay, step, key)  # a new message, so it needs the old key
