"""The ticket shop on three brokers and PostgreSQL, with a kill -9 in every round of sales.

TICKETS_SEED changes the buyers' choices and the faults of the payment service.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import sys
import threading
from datetime import UTC, datetime

import buyers
import pytest
import shardbus
from audit import audit
from cluster import PATIENT, Cluster
from daemons import PATIENCE, SLOWER, SOURCE, environment
from postgres import Postgres
from provider import Provider
from tickets.client import BoxOffice
from tickets.order import Status
from tickets.payment_service import Fault
from waiting import wait_until
from watcher import Watcher

SEED = os.environ.get("TICKETS_SEED", "1")
TYPES = ("cart", "order", "show")
VICTIMS = (("broker", "worker"), ("broker",), ("worker",))
CROWD = 24  # buyers in a round
AT_ONCE = 12
CHARGES_BEFORE_KILL = 4
HOLD_SECONDS = 1
STARTS = datetime(2030, 5, 1, 20, tzinfo=UTC)


class Sale:
    """The running shop, and a record of all that happened in it."""

    def __init__(self, cluster, provider):
        self.cluster, self.provider = cluster, provider
        self.shows, self.visits, self.buyers_at_kill = {}, [], []
        cluster.start("a", "b", "c")
        for node in cluster:
            self.start_worker(node)
        addresses = [node.address for node in cluster]
        self.offices = [self.connect(addresses[first:] + addresses[:first]) for first in range(3)]
        cluster.wait(types=TYPES)
        self.wait_for_workers()

    def connect(self, addresses):
        bus = self.cluster.enter_context(shardbus.connect(addresses, timeout=PATIENCE * SLOWER))
        return BoxOffice(bus, timeout=4 * PATIENCE * SLOWER)

    def start_worker(self, node):
        env = environment(PYTHONPATH=f"{SOURCE}/bindings/python:{SOURCE}/examples",
                          TICKETS_PAYMENTS=self.provider.address, TICKETS_PAYMENT_TIMEOUT="0.5")
        node.attach(sys.executable, "-m", "tickets.worker", node.address, env=env, ready=False)

    def wait_for_workers(self):
        wait_until(lambda: set(self.cluster.owners("order")) == set(self.cluster.nodes),
                   "every broker has orders for its worker")
        self.cluster.wait_settled()

    def run_round(self, number, victims):
        shows = [f"matinee-{number}", f"evening-{number}"]
        for show in shows:
            self.offices[0].open_show(show, STARTS, buyers.PRICES, HOLD_SECONDS)
            self.shows[show] = Watcher(self.offices[len(self.shows) % 3], show)
        offices = itertools.cycle(self.offices)
        with contextlib.ExitStack() as stack:
            pool = concurrent.futures.ThreadPoolExecutor(AT_ONCE + len(buyers.SCRIPTS))
            stack.callback(pool.shutdown, wait=False, cancel_futures=True)
            running = []
            killed = self.kill_during_a_charge(victims, running)
            running += [pool.submit(script, next(offices), f"{script.__name__}-{number}", shows,
                                    self.provider) for script in buyers.SCRIPTS]
            for index in range(CROWD):
                running.append(pool.submit(buyers.crowd_member, next(offices),
                                           f"cart-{number}-{index}", shows, SEED))
            wait_until(lambda: killed.done() or all(buyer.done() for buyer in running), "the kill",
                       4 * PATIENCE * SLOWER)
            if killed.done():
                self.restart_after_failover(*killed.result())
            self.visits += [visit for buyer in running for visit in buyer.result()]
        assert killed.done(), "the round had too few charges"

    def kill_during_a_charge(self, victims, running):
        """Kills the host of an order that has been charged and does not know it yet."""
        killed, charged, lock = concurrent.futures.Future(), set(), threading.Lock()

        def on_charge(order):
            with lock:  # no charge is answered until the kill is over, not even a retry
                charged.add(order)
                if len(charged) < CHARGES_BEFORE_KILL or killed.done():
                    return
                try:
                    node = self.cluster[self.cluster.where("order", order)["owner"]]
                    self.buyers_at_kill.append(sum(buyer.running() for buyer in running))
                    node.kill(daemon="broker" in victims, helpers="worker" in victims)
                    killed.set_result((node, order))
                except Exception as error:  # the HTTP server would only print it
                    killed.set_exception(error)

        self.provider.on_charge = on_charge
        return killed

    def restart_after_failover(self, node, order):
        assert self.offices[0].wait_for_order(order).finished, f"no other host finished {order}"
        node.start()
        if not node.helpers:
            self.start_worker(node)
        self.wait_for_workers()

    def events(self):
        counts = collections.Counter(visit.status for visit in self.visits) + self.provider.faults
        crowd = [visit for visit in self.visits if visit.expected is None]
        counts["seat taken"] = sum(visit.refusals for visit in crowd)
        counts["abandoned hold"] = sum(visit.abandoned for visit in crowd)
        counts["repeated checkout"] = sum(visit.checkouts > 1 for visit in crowd)
        counts["order for two shows"] = sum(
            len(visit.seats) == 2 and visit.status is Status.CONFIRMED for visit in crowd)
        counts["kill under load"] = sum(count > len(buyers.SCRIPTS) + 1
                                        for count in self.buyers_at_kill)
        return counts


@pytest.mark.parametrize("rounds", [1, pytest.param(30, marks=pytest.mark.full)])
def test_no_seat_is_sold_twice_and_no_order_is_charged_twice(rounds, tmp_path):
    print(f"TICKETS_SEED={SEED}; the logs are in {tmp_path}")
    with (Postgres() as database, Provider(SEED) as provider,
          Cluster("--store", database.url, "--builtin-types", "false", *PATIENT, fixed=True,
                  folder=tmp_path) as cluster):
        sale = Sale(cluster, provider)
        for number, victims in zip(range(rounds), itertools.cycle(VICTIMS)):
            sale.run_round(number, victims)

        audit(sale.offices[0], provider.ledger, sale.shows, sale.visits)
        left = "SELECT 1 FROM shardbus.outbox UNION SELECT 1 FROM shardbus.reminders"
        wait_until(lambda: not database.sql(left), "no stored message is left")
        assert database.sql("SELECT * FROM shardbus.dead_letters") == []

    events = sale.events()
    print({getattr(event, "name", event): count for event, count in events.items()})
    for event in (*Fault, Status.CONFIRMED, Status.DECLINED, Status.REFUNDED, "seat taken",
                  "abandoned hold", "repeated checkout", "kill under load"):
        assert events[event] >= rounds, event
    # One crowd has few such orders, and their holds may all expire. A scripted buyer has one too.
    assert rounds == 1 or events["order for two shows"] >= rounds
