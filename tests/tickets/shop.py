"""The ticket shop with workers of any release, and buyers whose asks are never repeated."""

import concurrent.futures
import contextlib
import itertools
import sys
import threading
from datetime import datetime, timezone

import buyers
from audit import audit
from cluster import PATIENT
from daemons import PATIENCE, SLOWER, SOURCE, environment
from fleet import Fleet
from tickets.client import BoxOffice
from tickets.order import Status
from waiting import wait_until
from watcher import Watcher

STARTS = datetime(2030, 5, 1, 20, tzinfo=timezone.utc)
AT_ONCE = 6


class StrictOffice(BoxOffice):
    """Has no retry policy, which would hide a failed ask."""

    def _entity(self, cls, entity_id):
        return self._bus.entity(cls, entity_id).with_options(timeout=self._timeout)


class Shop(Fleet):
    def __init__(self, store, provider, folder):
        super().__init__("--store", store, *PATIENT, folder=folder)
        self.provider, self.shows, self.visits = provider, {}, []
        self._turns, self._numbers = itertools.count(), itertools.count()

    @property
    def office(self):
        return StrictOffice(self.client, timeout=2 * PATIENCE * SLOWER)

    def join(self, release="1", **variables):
        node = self.alive[next(self._turns) % len(self.alive)]
        env = environment(PYTHONPATH=f"{SOURCE}/bindings/python:{SOURCE}/examples",
                          TICKETS_PAYMENTS=self.provider.address, **variables)
        worker = self.spawn(sys.executable, "-m", "tickets.worker", "--release", release,
                            node.address, env=env, ready=False, name=f"release-{release}")
        worker.wait_for_log("serving")
        self.wait(types=("cart", "order", "show"))
        return worker

    def checkouts(self):
        """Yields buyers who have just checked out, each with a seat that nobody else wants."""
        while True:
            show = f"show-{next(self._numbers)}"
            self.office.open_show(show, STARTS, buyers.PRICES, 3600)
            self.shows[show] = Watcher(self.office, show)
            for seat in buyers.PRICES:
                buyer = buyers.Buyer(self.office, f"{show}-{seat}", expected=Status.CONFIRMED)
                assert buyer.choose(show, [seat]) and buyer.checkout()
                yield buyer

    def finish(self, buyer):
        buyer.wait()
        self.visits.append(buyer.visit)

    @contextlib.contextmanager
    def under_load(self):
        """Yields a function that waits for further sales."""
        done = threading.Event()

        def sell():
            checkouts = self.checkouts()
            while not done.is_set():
                self.finish(next(checkouts))

        def progress():
            goal = len(self.visits) + 5 * AT_ONCE
            wait_until(lambda: any(one.result() for one in sellers if one.done())
                       or len(self.visits) >= goal, "the sales go on")

        self.office.shows()  # connects, before the threads race to do so
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            sellers = [pool.submit(sell) for _ in range(AT_ONCE)]
            try:
                progress()
                yield progress
                progress()
            finally:
                done.set()
        for seller in sellers:
            seller.result()

    def audit(self):
        self.wait_outboxes_empty()
        audit(self.office, self.provider.ledger, self.shows, self.visits)
        assert self.dead_letters() == []
        print(f"{len(self.visits)} orders")
