"""Compares a node's percentiles with a client's clock, so it needs the machine for itself."""

import concurrent.futures
import math
import time

import pytest
from cluster import Cluster
from latency_test import ROUNDING, latency, sleeper
from postgres import Postgres
from proxy import Proxy


class SlowDatabase(Proxy):
    delay = 0.0

    def forwarding(self, connection: object, inbound: bool, data: bytes) -> None:
        time.sleep(self.delay if inbound else 0)


@pytest.mark.full
@pytest.mark.parametrize(("type_name", "callers", "one_id", "asks", "commit_delay"), [
    pytest.param("plain", 1, True, 20, 0, id="worker-low-rate"),
    pytest.param("plain", 4, True, 40, 0, id="worker-queue"),
    pytest.param("plain", 50, False, 3000, 0, id="worker-sampled"),
    pytest.param("stored", 4, False, 40, 0.1, id="worker-commit"),
    pytest.param("counter", 4, True, 60, 0.1, id="local-commit")])
def test_the_node_agrees_with_a_client(type_name: str, callers: int, one_id: bool, asks: int,
                                       commit_delay: float) -> None:
    with (Postgres() as server, SlowDatabase(server.port) as proxy,
          Cluster("--builtin-persistence", "state",
                  "--store", server.url.replace(f":{server.port}/", f":{proxy.port}/")) as cluster):
        node = cluster.add("a")
        cluster.worker(node, [sleeper("plain"), sleeper("stored", persistence="state")])
        cluster.wait(types=["plain", "stored"])
        bus, proxy.delay = node.client, commit_delay

        def timed(number: int) -> float:
            nap = 0.4 if number % 40 == 0 else 0.2 if number % 8 == 0 else 0.1
            call = ("add", {"amount": 1}) if type_name == "counter" else ("nap", nap)
            began = time.monotonic()
            bus.entity(type_name, "one" if one_id else str(number)).ask(*call)
            return (time.monotonic() - began) * 1000

        with concurrent.futures.ThreadPoolExecutor(callers) as pool:
            times = sorted(pool.map(timed, range(asks)))
        (row,) = latency(cluster, type_name)
        proxy.delay = 0
    at_client = [round(times[math.ceil(asks * p / 100) - 1], 1) for p in (50, 95, 99)]
    at_node = [round(row[f"p{p}_us"] / 1000, 1) for p in (50, 95, 99)]
    print(f"\n{type_name}, {callers} callers, {row['samples']} of {asks} asks timed: "
          f"P50, P95 and P99 are {at_node} ms at the node, {at_client} ms at the client")
    assert at_node[0] >= 100 * ROUNDING and at_node == pytest.approx(at_client, rel=0.1)
