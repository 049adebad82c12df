"""The ticket shop through an outage of the payment service."""

import collections
import contextlib
import itertools
import time

import pytest
from postgres import Postgres
from provider import Provider
from shop import Shop
from tickets.order import Status
from tickets.payment_service import Fault
from waiting import wait_until

pytestmark = pytest.mark.full
OUTAGE_SECONDS, KILLS = 20, 4


class FailingProvider(Provider):
    """While it is `down`, it answers nothing, but acts on every second request of an order."""

    def __init__(self):
        super().__init__(seed=0)
        self.down, self.failed_at = False, []
        self.keys = collections.defaultdict(set)

    def fault(self, request):
        if not self.down:
            return None
        self.failed_at.append(time.monotonic())
        self._attempts[request["reference"]] += 1
        return Fault.ERROR if self._attempts[request["reference"]] % 2 else Fault.LOST_RESPONSE

    def apply(self, path, key, request):
        self.keys[request["reference"]].add(key)
        return super().apply(path, key, request)


@pytest.fixture(name="shop", params=["a", "abc"], ids=["one", "three"])
def fixture_shop(request, tmp_path):
    with contextlib.ExitStack() as stack:
        store = (f"sqlite:{tmp_path}/db" if request.param == "a"
                 else stack.enter_context(Postgres()).url)
        shop = stack.enter_context(Shop(store, stack.enter_context(FailingProvider()), tmp_path))
        shop.start(*request.param)
        yield shop


def test_each_order_is_charged_once_through_an_outage_and_kills(shop):
    workers, provider = [shop.join() for _ in range(3)], shop.provider
    provider.down, placed, checkouts = True, [], shop.checkouts()
    for kill in range(1, KILLS + 1):
        shop.wait_even("order", workers, 32)
        placed += itertools.islice(checkouts, 15)
        with provider.withholding(placed[-1].visit.cart) as charged:
            wait_until(charged.is_set, "a worker waits for the answer to a charge")
            rows = shop.workers()
            workers.sort(key=lambda one, rows=rows: rows[one.process.pid]["running"])
            workers.pop().close()
        workers.append(shop.join())
        due = provider.failed_at[0] + OUTAGE_SECONDS * kill / KILLS
        wait_until(lambda due=due: provider.failed_at[-1] >= due, "the orders keep trying")
    provider.down = False
    for buyer in placed:
        shop.finish(buyer)
        (key,) = provider.keys[buyer.visit.cart]
        assert key.startswith(f"order/{buyer.visit.cart}/")
    shop.audit()


def test_charges_that_an_outage_made_dead_letters_are_redelivered_in_bulk(tmp_path):
    with (FailingProvider() as provider,
          Shop(f"sqlite:{tmp_path}/db", provider, tmp_path) as shop):
        shop.add("a", "--operation-retention=15s")  # so that the orders give up
        shop.join()
        provider.down = True
        placed = list(itertools.islice(shop.checkouts(), 15))
        for buyer in placed:
            assert shop.office.wait_for_order(buyer.visit.cart).status == Status.NEEDS_REVIEW
        provider.down = False
        result = shop.ctl_json("dead-letters", "--type=order", "--method=charge", "--redeliver-all")
        assert (result["matched"], result["redelivered"]) == (15, 15)
        for buyer in placed:
            shop.finish(buyer)
        shop.audit()
