"""A firewall that resets connections makes both sides of a split go on. They must merge again."""

import time

import pytest
from answers import reported_overlaps
from cluster import pause, stepped_down
from counters import COUNTERS, owned_by, strict_cluster
from daemons import SLOWER
from firewall import nft, reject
from raw_peer import wait_until
from shardbus import connect

HEALED = 5 * SLOWER  # seconds from healing until there is one cluster


def ask_all(member, method, *payload):
    with connect(member.address) as bus:
        asks = {one: bus.entity("counter", one).ask_future(method, *payload, timeout=10)
                for one in COUNTERS}
        return {one: ask.result() for one, ask in asks.items()}


@pytest.mark.parametrize("hooks, lasts, alone", [
    pytest.param(("input", "output"), 3, 3, id="both ways"),
    pytest.param(("output",), 0, 1, id="oldest node, briefly"),
])
def test_the_majority_keeps_its_state_and_the_minority_rejoins(network, tmp_path, hooks, lasts,
                                                               alone):
    with strict_cluster(3, tmp_path, network, "available") as cluster:
        cut = cluster[alone]
        majority = [one for one in cluster.members if one is not cut]
        ask_all(majority[0], "add", {"amount": 7})
        kept = owned_by(cluster, {one.name for one in majority}, majority[0])
        assert kept
        reject(cluster, cut, hooks)
        wait_until(lambda: cluster.agree([cut]), "the node behind the firewall goes on alone", 15)
        pause(lasts)
        nft(cluster, cut, "flush ruleset\n")
        began = time.monotonic()
        wait_until(lambda: cluster.agree(cluster.members), "one cluster", HEALED)
        print(f"one cluster after {time.monotonic() - began:.1f} s")
        assert not any(stepped_down(one) for one in majority)
        assert stepped_down(cut)
        assert reported_overlaps(cut.daemon.lines())
        totals = ask_all(cut, "get")
        assert {one: totals[one] for one in kept} == dict.fromkeys(kept, 7)
