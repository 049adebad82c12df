"""Buyers. Each notes what the shop told it, and leaves the judging to the audit."""

import dataclasses
import random
from decimal import Decimal

from shardbus import Rejected
from tickets.order import Status
from waiting import wait_until

FRONT = [f"A{number}" for number in range(1, 7)]
OPEN_SEATS = FRONT + [f"B{number}" for number in range(1, 35)]
# The crowd leaves row Z to the scripted buyers, so that their results do not depend on timing.
PRICES = {seat: 20 + Decimal("0.25") * index
          for index, seat in enumerate([*OPEN_SEATS, "Z1", "Z2", "Z3"])}


@dataclasses.dataclass
class Visit:
    cart: str
    seats: dict = dataclasses.field(default_factory=dict)  # by show
    card: str = "visa"
    status: Status = Status.NOT_PLACED
    expected: Status | None = None  # of scripted buyers
    refusals: int = 0
    checkouts: int = 0
    abandoned: bool = False


class Buyer:
    def __init__(self, office, cart, **details):
        self.office, self.visit = office, Visit(cart, **details)

    def _unless_taken(self, call, *arguments):
        try:
            call(self.visit.cart, *arguments)
        except Rejected as rejected:
            if rejected.reason != "seat_taken":
                raise
            self.visit.refusals += 1
            return False
        return True

    def choose(self, show, seats):
        if held := self._unless_taken(self.office.choose, show, seats):
            self.visit.seats[show] = sorted(seats)
        return held

    def checkout(self, card=None):
        placed = self._unless_taken(self.office.checkout, card or self.visit.card)
        self.visit.checkouts += placed
        return placed

    def wait(self):
        order = self.office.wait_for_order(self.visit.cart)
        assert order.finished, f"order {self.visit.cart} is stuck: {order}"
        self.visit.status = order.status


def crowd_member(office, cart, shows, seed):
    """Tries the front row, then seats that look free. May leave, be declined, or pay twice."""
    chance = random.Random(f"{seed}/{cart}")
    habit = chance.choices(["pays", "repeats", "declined", "leaves"], [4, 2, 2, 2])[0]
    buyer = Buyer(office, cart, card="declined" if habit == "declined" else "visa")
    for show in chance.sample(shows, chance.choice([1, 1, 2])):
        wanted = chance.sample(FRONT, chance.randint(1, 2))
        while wanted and not buyer.choose(show, wanted):
            taken = office.show(show).taken()
            free = [seat for seat in OPEN_SEATS if seat not in taken][:8]
            wanted = chance.sample(free, min(len(wanted), len(free)))
    if habit == "leaves":
        buyer.visit.abandoned = bool(buyer.visit.seats)
    elif buyer.visit.seats and buyer.checkout():
        if habit == "repeats":
            buyer.checkout("another card")
        buyer.wait()
        if habit == "repeats":
            buyer.checkout()
    return [buyer.visit]


def buy_when_free(office, cart, show, seat):
    rival = Buyer(office, cart, expected=Status.CONFIRMED)
    wait_until(lambda: seat not in office.show(show).taken(), f"the hold of {seat} expires")
    if rival.choose(show, [seat]) and rival.checkout():
        rival.wait()
    return rival.visit


def overtaken_before_checkout(office, cart, shows, provider):
    buyer = Buyer(office, cart, expected=Status.NOT_PLACED)
    buyer.choose(shows[0], ["Z1"])
    rival = buy_when_free(office, f"{cart}-rival", shows[0], "Z1")
    if buyer.checkout():
        buyer.wait()
    return [buyer.visit, rival]


def overtaken_during_payment(office, cart, shows, provider):
    """Loses the seat in one show, and so must not keep the seat in the other."""
    buyer = Buyer(office, cart, expected=Status.REFUNDED)
    for show in shows:
        buyer.choose(show, ["Z2"])
    with provider.withholding(cart) as charged:
        buyer.checkout()
        wait_until(charged.is_set, f"{cart} is charged")
        rival = buy_when_free(office, f"{cart}-rival", shows[0], "Z2")
    buyer.wait()
    return [buyer.visit, rival]


def expired_during_payment(office, cart, shows, provider):
    """Nobody else wants the seats, so the late payment still gets them."""
    buyer = Buyer(office, cart, expected=Status.CONFIRMED)
    for show in shows:
        buyer.choose(show, ["Z3"])
    with provider.withholding(cart) as charged:
        buyer.checkout()
        wait_until(charged.is_set, f"{cart} is charged")
        wait_until(lambda: cart not in office.show(shows[0]).holds, f"the hold of {cart} expires")
    buyer.wait()
    return [buyer.visit]


SCRIPTS = (overtaken_before_checkout, overtaken_during_payment, expired_during_payment)
