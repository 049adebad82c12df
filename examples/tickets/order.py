"""An order takes the payment and then buys the seats, or gives the money back.

Each step is a stored message that is committed with the state before it, so the order goes on
after any crash. A step that was interrupted or has failed runs again, and gives the payment service
the same idempotency key.
"""

import logging
from dataclasses import dataclass, field
from decimal import Decimal
from enum import Enum
from urllib.parse import quote

import shardbus

from . import payments
from .values import cents

# Without an answer the card may have been charged, so the order keeps asking, for hours.
UNTIL_ANSWERED = shardbus.Redelivery(max_attempts=2000, backoff=0.2, max_backoff=10)

log = logging.getLogger(__name__)


class Status(Enum):
    NOT_PLACED = "not placed"
    CHARGING = "charging"
    AWAITING_TRANSFER = "awaiting transfer"
    BUYING = "buying"
    REFUNDING = "refunding"
    CONFIRMED = "confirmed"
    DECLINED = "declined"
    REFUNDED = "refunded"
    NEEDS_REVIEW = "needs review"


@dataclass
class Line:
    seats: list[str]
    price: Decimal


@dataclass
class Summary:
    status: Status
    total: Decimal
    shows: list[str]


@dataclass
class OrderState:
    status: Status = Status.NOT_PLACED
    lines: dict[str, Line] = field(default_factory=dict)  # by show
    card: str = ""  # a token of the payment service
    charge: int = 0  # its id at the payment service
    sold: dict[str, bool] = field(default_factory=dict)  # the answer of each show

    @property
    def total(self) -> Decimal:
        return sum((line.price for line in self.lines.values()), Decimal(0))

    @property
    def finished(self) -> bool:
        return self.status in (Status.CONFIRMED, Status.DECLINED, Status.REFUNDED,
                               Status.NEEDS_REVIEW)


# `max_concurrency` holds on each broker, and protects the payment service.
@shardbus.define("order", shards=32, view=True, indexes=[("status", "total")],
                 slow_handler=None, max_concurrency=64)
class Order:
    state: OrderState

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def place(self, lines: dict[str, Line], card: str) -> None:
        self.state.status, self.state.lines, self.state.card = Status.CHARGING, lines, card
        self._continue_with("charge")

    @shardbus.redelivery(UNTIL_ANSWERED)
    async def charge(self) -> None:
        if self.state.charge:  # the webhook has overtaken a repeat of this step
            return
        try:
            charge = await self.ctx.blocking(
                payments.charge, self._key("charge"), self.ctx.id, self.state.card,
                self.state.total)
        except payments.Pending:
            self.state.status = Status.AWAITING_TRANSFER
        except payments.Declined:
            self.state.status = Status.DECLINED
            self._release_seats()
        except payments.Conflict:
            # The database has lost an order of this cart, which was then filled differently.
            log.error("order %s: an earlier payment had another amount", self.ctx.id)
            self.state.status = Status.NEEDS_REVIEW
        else:
            self._buy_seats(charge)

    def paid(self, charge: int, amount: int) -> None:
        """The payment service's webhook. The amount is in cents."""
        if charge < 1 or amount != cents(self.state.total):
            raise shardbus.Rejected("wrong_payment", f"it does not fit order {self.ctx.id}")
        if charge == self.state.charge:  # a repeat whose Idempotency-Key is missing or has expired
            return
        if self.state.status not in (Status.CHARGING, Status.AWAITING_TRANSFER):
            raise shardbus.Rejected("not_payable", f"the status is {self.state.status.value}")
        self._buy_seats(charge)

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

    @shardbus.redelivery(UNTIL_ANSWERED)
    async def refund(self) -> None:
        await self.ctx.blocking(payments.refund, self._key("refund"), self.state.charge)
        self.state.status = Status.REFUNDED

    @shardbus.on_dead_letter
    def step_given_up(self, letter: shardbus.DeadLetter) -> None:
        """Only the payment service's ledger knows whether money has moved, so a person decides."""
        log.error("order %s: %s was given up: %s", self.ctx.id, letter.method, letter.text)
        if not self.state.finished:
            self.state.status = Status.NEEDS_REVIEW

    @shardbus.read_only
    def get(self) -> OrderState:
        return self.state

    def view(self) -> Summary:
        return Summary(self.state.status, self.state.total, sorted(self.state.lines))

    def _buy_seats(self, charge: int) -> None:
        self.state.status, self.state.charge = Status.BUYING, charge
        for show, line in self.state.lines.items():
            self.ctx.entity("show", show).tell("sell", {"order": self.ctx.id, "seats": line.seats})

    def _key(self, step: str) -> str:
        # Not `message_id`: if a failover loses the commit that sent a step, it gets a new one.
        return f"order/{quote(self.ctx.id, safe='')}/{step}"

    def _release_seats(self) -> None:
        for show in self.state.lines:
            self.ctx.entity("show", show).tell("release", {"order": self.ctx.id})

    def _continue_with(self, step: str) -> None:
        self.ctx.entity("order", self.ctx.id).tell(step)
