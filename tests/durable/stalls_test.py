"""The database runs, but calls wait inside it or do not reach it."""

import contextlib
import time

import pytest
from daemons import SLOWER
from http_cluster import HTTP
from measured import measured
from members import pause
from network import both_ways
from nodes import DATABASE, LONG_LEASE, SHORT_TIMEOUT, DurableCluster
from replicated import Replicated
from waiting import wait_until

pytestmark = pytest.mark.full
DEFAULT_LEASE, CONNECTIONS, ROUNDS = 5, 4, 15


def locked(table):
    """Holds the lock that VACUUM FULL takes."""
    return lambda database: database.server.transaction(
        f"LOCK TABLE shardbus.{table} IN ACCESS EXCLUSIVE MODE", database.url)


@contextlib.contextmanager
def without_standby(database):
    database.add_standby(synchronous=True)
    database.standby.pause()
    yield
    database.standby.resume()


@pytest.mark.parametrize("stall", [locked("entities"), locked("leases"), without_standby],
                         ids=["entities", "leases", "standby"])
def test_abandoned_calls_leave_no_server_processes(tmp_path, stall):
    flags = (*SHORT_TIMEOUT, *LONG_LEASE, "--store-connections", str(CONNECTIONS))
    with Replicated() as database, DurableCluster(2, tmp_path, database, flags, "state") as cluster:
        names = [f"c{number}" for number in range(8 * ROUNDS)]
        cluster[1].read("counter", names)
        counts = []
        with stall(database):
            for number in range(ROUNDS):
                asks = [cluster.client.entity("counter", name).ask_future(*call, timeout=SLOWER)
                        for name, call in zip(names[number::ROUNDS],
                                              [("add", {"amount": 1}), ("get",)] * 4)]
                asks += [cluster.client.entity("counter", f"new-{name}").ask_future(
                    "get", timeout=SLOWER) for name in names[number::ROUNDS]]
                assert any([ask.exception() for ask in asks])
                counts.append(database.connections())
        print(f"\nserver processes: {counts}")
        # One holds the lock. A cancelled process may outlive its replacement's start by a moment.
        limit = 2 * CONNECTIONS + 1
        assert min(counts[-3:]) <= limit and max(counts) < 2 * limit
        assert cluster[1].add("afterwards") == 1


def readiness(node):
    return node.http("/readyz")[0]


@pytest.mark.parametrize("role", ["member", "coordinator"])
def test_a_node_without_the_database_gives_its_shards_away(start, role):
    cluster = start(3, *HTTP, proxied=True)
    victim = cluster.coordinator()
    if role == "member":
        victim = cluster.others(victim)[0]
    others, names = cluster.others(victim), victim.owned("counter", 20)
    for name in names:
        victim.add(name)
    plain = cluster.owners("echo")
    cluster.links.cut(*both_ways([victim.name], [DATABASE]))
    began = time.monotonic()
    assert others[0].read("counter", names) == dict.fromkeys(names, 1)
    measured(f"takeover from a cut-off {role}, lease {DEFAULT_LEASE} s", time.monotonic() - began)
    wait_until(lambda: readiness(victim) == 503, "it is not ready")
    wait_until(lambda: victim.name not in others[0].owners(), "it has no durable shard")
    wait_until(lambda: all(readiness(node) == 200 for node in others), "the others are ready")
    assert {victim.add(name) for name in names} == {2}
    assert cluster.owners("echo") == plain
    cluster.links.heal()
    wait_until(lambda: readiness(victim) == 200, "it is ready again")
    wait_until(lambda: victim.name in victim.owners(), "it has durable shards again")
    for name in {*names, *victim.owned("counter")}:
        assert victim.add(name) == (3 if name in names else 1)


def test_nothing_moves_if_no_node_reaches_the_database(start):
    cluster = start(3, *HTTP, proxied=True)
    # The third node stays idle, and must not pass for one that reaches the database.
    names = {node: node.owned("counter")[0] for node in cluster.members[:2]}
    for node, name in names.items():
        node.add(name)
    owners = cluster.owners()
    cluster.links.cut(*both_ways(list(cluster.nodes), [DATABASE]))
    for node, name in names.items():
        node.refusal(name, "get")
    for _ in range(4 * DEFAULT_LEASE):
        assert cluster.owners() == owners
        assert [readiness(node) for node in cluster] == [200] * 3
        pause(0.5)
    cluster.links.heal()
    assert [node.add(name) for node, name in names.items()] == [2, 2]
    assert cluster.owners() == owners
