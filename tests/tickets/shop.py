"""The ticket shop with workers of any release, and buyers whose asks are never repeated."""

import concurrent.futures
import contextlib
import itertools
import sys
import threading
from datetime import UTC, datetime

import buyers
import shardbus
from audit import audit
from cluster import PATIENT
from daemons import PATIENCE, SLOWER, SOURCE, environment
from fleet import Fleet
from tickets.client import BoxOffice
from tickets.order import Status
from waiting import wait_until
from watcher import Watcher

STARTS = datetime(2030, 5, 1, 20, tzinfo=UTC)
SELLERS_PER_NODE = 2
TYPES = ("cart", "order", "show")


class StrictOffice(BoxOffice):
    """Has no retry policy, which would hide a failed ask, except during an `outage`."""

    outage = False

    def _entity(self, cls, entity_id):
        if self.outage:
            return super()._entity(cls, entity_id)
        return self._bus.entity(cls, entity_id).with_options(timeout=self._timeout)


class Shop(Fleet):
    def __init__(self, store, provider, folder):
        super().__init__("--store", store, *PATIENT, folder=folder)
        self.provider, self.shows, self.visits = provider, {}, []
        self._turns, self._numbers = itertools.count(), itertools.count()
        self._connecting, self._office = threading.Lock(), None
        self._joined, self._sales = [], {}

    @property
    def office(self):
        """It has a client of its own, because a node's ends with that node."""
        with self._connecting:
            if self._office is None:
                addresses = [node.address for node in self.alive]
                bus = self.enter_context(shardbus.connect(addresses, timeout=PATIENCE * SLOWER))
                self._office = StrictOffice(bus, timeout=2 * PATIENCE * SLOWER)
        return self._office

    def join(self, release="1", **variables):
        node = self.alive[next(self._turns) % len(self.alive)]
        env = environment(PYTHONPATH=f"{SOURCE}/bindings/python:{SOURCE}/examples",
                          TICKETS_PAYMENTS=self.provider.address, **variables)
        worker = self.spawn(sys.executable, "-m", "tickets.worker", "--release", release,
                            node.address, env=env, ready=False, name=f"release-{release}")
        worker.wait_for_log("serving")
        self._joined.append(worker)
        self.wait(types=TYPES)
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

    def restart_all_nodes(self):
        """Stops them all before the first one starts, while the sales go on."""
        self.office.outage = True
        # Each seller finishes a sale, and with it the last ask that would not be repeated.
        before = dict(self._sales)
        wait_until(lambda: all(self._sales[one] > count for one, count in before.items()),
                   "no strict ask is open")
        nodes = self.alive
        for node in nodes:
            node.daemon.terminate()
        assert [node.wait_ended() for node in nodes] == [0] * len(nodes)
        self.start()
        wait_until(lambda: self.workers().keys() == self._running_workers(), "the workers are back")
        self.wait(types=TYPES)
        self.wait_settled()
        self.office.outage = False

    def _running_workers(self):
        return {one.process.pid for one in self._joined if one.process.poll() is None}

    def finish(self, buyer):
        buyer.wait()
        self.visits.append(buyer.visit)

    @contextlib.contextmanager
    def under_load(self):
        """Yields a function that waits for further sales."""
        done = threading.Event()
        self._sales = dict.fromkeys(range(SELLERS_PER_NODE * len(self.alive)), 0)

        def sell(seller):
            checkouts = self.checkouts()
            while not done.is_set():
                self.finish(next(checkouts))
                self._sales[seller] += 1

        def progress():
            goal = len(self.visits) + 5 * len(self._sales)
            wait_until(lambda: any(one.result() for one in sellers if one.done())
                       or len(self.visits) >= goal, "the sales go on")

        with concurrent.futures.ThreadPoolExecutor(len(self._sales)) as pool:
            sellers = [pool.submit(sell, seller) for seller in self._sales]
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
