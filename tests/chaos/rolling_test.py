"""Rolling restarts under load: counters keep their count, in no database but the nodes' memory.

SHARDBUS_COUNTERS and SHARDBUS_RESTARTS make it larger: 10000 counters and 50 restarts of all three
nodes take about five minutes.
"""

import os
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster

COUNTERS = int(os.environ.get("SHARDBUS_COUNTERS", "500"))
RESTARTS = int(os.environ.get("SHARDBUS_RESTARTS", "2"))
NAMES = ("a", "b", "c")
WINDOW = 500  # asks in flight


def add_to_all(address):
    """Adds 1 to every counter; gives what each of them says then."""
    with shardbus.connect(address) as bus:
        counters = [bus.entity("counter", f"c{n}") for n in range(COUNTERS)]
        values = []
        for begin in range(0, COUNTERS, WINDOW):
            asks = [counter.ask_future("add", {"amount": 1}, timeout=30)
                    for counter in counters[begin:begin + WINDOW]]
            values += [ask.result(40) for ask in asks]
        return values


@pytest.mark.parametrize("restarts", [1, pytest.param(RESTARTS, marks=pytest.mark.full)])
def test_counters_keep_their_count_through_rolling_restarts(restarts):
    flags = (*PATIENT, "--min-members", "3", "--handoff-timeout", "60s", "--leave-timeout", "60s")
    with ThreadPoolExecutor(1) as pool, Cluster(*flags, fixed=True) as cluster:
        nodes = cluster.start(*NAMES)
        for rounds in range(1, restarts * len(nodes) + 1):
            gone, other = (nodes[number % len(nodes)] for number in (rounds - 1, rounds))
            adding = pool.submit(add_to_all, other.address)
            gone.restart(kill=False)
            assert adding.result() == [rounds] * COUNTERS, cluster.log()
            cluster.wait(via=other)
        assert add_to_all(cluster["b"].address) == [rounds + 1] * COUNTERS
