"""The shop under load through a canary, a scale-out, a restart, a rollback and the rollout."""

import contextlib

import buyers
import pytest
import shardbus
from daemons import PATIENCE, SLOWER
from fleet import stop
from postgres import Postgres
from provider import Provider
from shop import STARTS, Shop
from tickets.next_release import CartV2, DroppingCart, OrderV2
from tickets.order import Status
from tickets.payment_service import Fault
from waiting import wait_until
from watcher import Watcher

SHOW = "premiere"


class DelayingProvider(Provider):
    """Fails only the charges of the `delayed` orders, so that those span a deployment."""

    def __init__(self):
        super().__init__(seed=0)
        self.delayed = set()

    def fault(self, request):
        return Fault.ERROR if request.get("reference") in self.delayed else None


class EarlyAdopters:
    """Buyers who use what the next release has added."""

    def __init__(self, shop):
        self._shop, self._seats, self.buyers = shop, iter(buyers.PRICES), []
        shop.office.open_show(SHOW, STARTS, buyers.PRICES, 3600)
        shop.shows[SHOW] = Watcher(shop.office, SHOW)

    def call(self, cls, cart):
        return self._shop.office._entity(cls, cart).call

    def _choose(self):
        seat = next(self._seats)
        buyer = buyers.Buyer(self._shop.office, f"early-{seat}", expected=Status.CONFIRMED)
        assert buyer.choose(SHOW, [seat])
        return buyer

    def buy(self, count, delayed=False):
        """Returns the buyers once their orders have stored an email."""
        chosen = [self._choose() for _ in range(count)]
        for buyer in chosen:
            cart = buyer.visit.cart
            if delayed:
                self._shop.provider.delayed.add(cart)
            self.call(CartV2, cart).checkout(buyer.visit.card, email=f"{cart}@example.com")
            buyer.visit.checkouts += 1
        for buyer in chosen:
            wait_until(lambda buyer=buyer: self._shop.office.order(buyer.visit.cart).card,
                       "the order is placed")
        self.buyers += chosen
        return chosen

    def drop(self, count):
        carts = [self._choose().visit.cart for _ in range(count)]
        for cart in carts:
            self.call(DroppingCart, cart).drop(SHOW)
        return carts


@pytest.fixture(name="shop", params=["a", pytest.param("abc", marks=pytest.mark.full)],
                ids=["one", "three"])
def fixture_shop(request, tmp_path):
    with contextlib.ExitStack() as stack:
        store = (f"sqlite:{tmp_path}/db" if request.param == "a"
                 else stack.enter_context(Postgres()).url)
        shop = stack.enter_context(Shop(store, stack.enter_context(DelayingProvider()), tmp_path))
        shop.start(*request.param)
        yield shop


def tickets_of(visit):
    return [f"{show}/{seat}/{visit.cart}" for show, seats in visit.seats.items() for seat in seats]


def waiting_carts(shop):
    return [row for node in shop.alive
            for listed in node.admin("releases", {"type": "cart"})["types"]
            for row in listed["waiting"]]


def ask_dropped_carts(shop, carts):
    """Returns asks that wait, because no worker can replay their carts."""
    asks = [shop.office._bus.entity("cart", cart).ask_future("checkout", "visa",
                                                             4 * PATIENCE * SLOWER)
            for cart in carts]
    wait_until(lambda: any(ask.done() and ask.result() for ask in asks)
               or sum(row["entities"] for row in waiting_carts(shop)) == len(carts),
               "`releases` counts the waiting carts")
    for row in waiting_carts(shop):
        assert "Dropped" in row["needs"] and row["number"] == 2, row
    wait_until(lambda: not carts or "`Dropped`" in shop.ctl("status").stdout, "`status` names it")
    return asks


@pytest.mark.parametrize("release", [pytest.param("2", marks=pytest.mark.full), "2-drop"])
def test_a_release_is_deployed_rolled_back_and_rolled_out(shop, release):
    old = [shop.join() for _ in shop.alive]
    early = EarlyAdopters(shop)
    with shop.under_load() as progress:
        new = [shop.join(release)]  # the canary
        for buyer in early.buy(6):
            shop.finish(buyer)
        issued = [*shop.visits[:6], *(buyer.visit for buyer in early.buyers)]
        for visit in issued:
            assert shop.office.tickets(visit.cart) == tickets_of(visit)
        dropped = early.drop(3 if release == "2-drop" else 0)
        progress()

        # The scale-out gives entities of the canary to old code.
        old.append(shop.join())
        new += [shop.join(release) for _ in shop.alive[1:]]
        progress()

        shop.restart_all_nodes()
        progress()

        unpaid = early.buy(6, delayed=True)
        while new:  # the rollback
            stop(new.pop())
        shop.provider.delayed.clear()
        for buyer in unpaid:  # release 1 writes these orders, whose email it does not know
            shop.finish(buyer)
        for visit in issued:
            assert shop.office.order(visit.cart).status is Status.CONFIRMED
        asks = ask_dropped_carts(shop, dropped)
        progress()
        assert not any(ask.done() for ask in asks)

        for _ in shop.alive:  # the rollout
            shop.join(release)
        for worker in old:
            stop(worker)
    for ask in asks:
        with pytest.raises(shardbus.Rejected, match="no_seats"):
            ask.result()
    for visit in issued:
        assert early.call(OrderV2, visit.cart).get().tickets == tickets_of(visit)
    for cart in (buyer.visit.cart for buyer in early.buyers):
        assert early.call(OrderV2, cart).get().email == f"{cart}@example.com"
    assert waiting_carts(shop) == []
    shop.audit()
