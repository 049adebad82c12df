"""Upgrades three brokers from 0.1.0 to the current build, one at a time, under load.

The load comes from the released Python package. It enters through the two brokers that stay up,
because a request sent to a broker as it exits may have an unknown outcome. That allows an exact
check: no ask fails, and each reply is the number of increments sent to its counter so far.
"""

import concurrent.futures
import contextlib
import sys
import threading

import pytest
import released
from ports import free_address
from v0_1.harness import HERE, PATIENCE, SHARDBUSD, background, start_broker, wait_until

NAMES = "abc"
COUNTERS = 100  # per entity type and client


@pytest.fixture(scope="module")
def shardbus():
    return released.import_package("0.1.0")


class Load:
    """Increments its own counters, in the brokers (counter) and in a Python worker (tally)."""

    def __init__(self, shardbus, name):
        self.connect = shardbus.connect
        self.keys = [(kind, f"{name}-{n}") for kind in ("counter", "tally")
                     for n in range(COUNTERS)]
        self.total = 0

    def increment_all(self, client):
        asks = {}
        for key in self.keys:
            entity = client.entity(*key)
            entity.tell("add", {"amount": 1})
            asks[key] = entity.ask_future("add", {"amount": 1}, timeout=PATIENCE)
        for key, ask in asks.items():
            assert ask.result(2 * PATIENCE) == self.total + 2, f"{key}: lost or repeated increment"
        self.total += 2

    @contextlib.contextmanager
    def running(self, address):
        """Keeps the load up from before the block starts until after it ends."""
        stop = threading.Event()

        def work():
            with self.connect(address, timeout=PATIENCE) as client:
                while not stop.is_set():
                    self.increment_all(client)
                self.increment_all(client)

        before = self.total
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            task = pool.submit(work)
            try:
                wait_until(lambda: self.total > before or task.done(), "the load to start")
                yield
            finally:
                stop.set()
                task.result()


def wait_for_rebalance(broker):
    def owners():
        return {row[1] for row in broker.ctl("shards", "--type", "counter")[0]["shards"]}

    wait_until(lambda: owners() == set(NAMES), "every broker to own shards")
    broker.ctl("wait", "--members", len(NAMES), "--type", "tally")


def move_shards_to(name, broker, shardbus, load):
    """Forces handoffs to an upgraded broker: a cluster of mixed versions does not rebalance."""
    for _, entity_id in load.keys[:8]:
        broker.ctl("move", f"counter:{shardbus.shard_of(entity_id.encode(), 256)}", name)


# The oldest broker coordinates, so the order decides when and how often that role moves.
@pytest.mark.parametrize("order", ["abc", "cba"])
def test_rolling_upgrade_loses_and_repeats_nothing(shardbus, order):
    old = released.shardbusd("0.1.0")
    addresses = {name: free_address() for name in NAMES}
    seeds = ",".join(addresses.values())
    loads = [Load(shardbus, "first"), Load(shardbus, "second")]
    with contextlib.ExitStack() as stack:
        def start(name, program):
            return stack.enter_context(start_broker(
                name, "--seeds", seeds, "--leave-timeout", f"{PATIENCE}s", program=program,
                listen=addresses[name]))

        brokers = {name: start(name, old) for name in NAMES}
        worker = stack.enter_context(background(
            sys.executable, "-m", "shardbus", "worker", "entities:Tally", cwd=HERE,
            env={"PYTHONPATH": released.package("0.1.0"), "SHARDBUS_NODE": seeds}))
        wait_for_rebalance(brokers["a"])
        for name in order:
            left, right = (brokers[other] for other in NAMES if other != name)
            with loads[0].running(left.address), loads[1].running(right.address):
                brokers[name].process.terminate()
                assert brokers[name].process.wait(2 * PATIENCE) == 0
                brokers[name] = start(name, SHARDBUSD)
                left.ctl("wait", "--members", len(NAMES), "--type", "tally")
                move_shards_to(name, left, shardbus, loads[0])
        for broker in brokers.values():
            with shardbus.connect(broker.address, route="owners") as client:
                for load in loads:
                    load.increment_all(client)
            counters = broker.ctl("status")["counters"]
            assert (counters["states_lost"], counters["tells_dropped"]) == (0, 0)
        assert worker.poll() is None
    print(sum(load.total * len(load.keys) for load in loads), "increments checked")
