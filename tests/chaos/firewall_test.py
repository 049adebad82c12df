"""A firewall that resets connections makes both sides of a split go on. They must merge again."""

import time

import pytest
from answers import reported_overlaps
from counters import COUNTERS, owned_by, strict_cluster
from daemons import PATIENCE
from firewall import nft, reject
from measured import measured
from members import pause
from shardbus import connect
from waiting import wait_until


def ask_all(member, method, *payload):
    with connect(member.address) as bus:
        asks = {one: bus.entity("counter", one).ask_future(method, *payload, timeout=PATIENCE)
                for one in COUNTERS}
        return {one: ask.result() for one, ask in asks.items()}


@pytest.mark.parametrize("hooks, lasts, alone", [
    pytest.param(("input", "output"), 3, 3, id="both ways", marks=pytest.mark.full),
    pytest.param(("output",), 0, 1, id="oldest node, briefly"),
])
def test_the_majority_keeps_its_state_and_the_minority_rejoins(network, tmp_path, hooks, lasts,
                                                               alone):
    with strict_cluster(3, tmp_path, network, "available") as cluster:
        cut = cluster[alone]
        majority = [one for one in cluster.members if one is not cut]
        ask_all(majority[0], "add", {"amount": 7})
        kept = owned_by({one.name for one in majority}, majority[0])
        assert kept
        reject(cluster, cut, hooks)
        wait_until(lambda: cluster.agree([cut]), "the node behind the firewall goes on alone")
        pause(lasts)
        nft(cluster, cut, "flush ruleset\n")
        began = time.monotonic()
        wait_until(lambda: cluster.agree(cluster.members), "one cluster")
        measured("one view after healing", time.monotonic() - began)
        assert not any(one.stepped_down() for one in majority)
        assert cut.stepped_down()
        assert reported_overlaps(cut.lines())
        totals = ask_all(cut, "get")
        assert {one: totals[one] for one in kept} == dict.fromkeys(kept, 7)
