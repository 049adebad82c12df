"""The autopilot on real nodes. tests/sim/autopilot_test.cpp has most cases."""

import re

import shardbus
from piloted import Piloted
from waiting import wait_until


def test_a_hot_key_is_shown_isolated_and_released() -> None:
    with Piloted("--autopilot", "act", "--autopilot-merge-after", "1s") as cluster:
        cluster.host("ab", 1, rebalance=shardbus.RebalancePolicy(load_smoothing_seconds=2))
        cluster.rebalance("suspend")
        with cluster.load({"hot": 8, "x": 1, "y": 1}, rate=15):
            due = re.compile(r"act, paused: .*suspended\n.*\nisolate +nap:0 +[\d.]+ +2.00x +-")
            wait_until(lambda: due.search(cluster.ctl("plan").stdout), "plan has the decision")
            assert cluster.cuts() == []
            cluster.rebalance("resume")
            wait_until(lambda: "away from a hot key" in cluster.ctl("history").stdout,
                       "the neighbours have moved")
            assert "hot" in [cut["key"] for cut in cluster.cuts()]
        wait_until(lambda: not cluster.cuts(), "the key is released")
        history = cluster.ctl("history").stdout
        assert re.search(r"split +autopilot: hot key, busy \d", history)
        assert re.search(r"merged +autopilot: cooled", history)


def test_a_member_without_the_autopilot_pauses_it() -> None:
    with Piloted() as cluster:
        cluster.add("a", "--autopilot", "advise")
        cluster.add("b")
        wait_until(lambda: "node 'b' runs without the autopilot" in cluster.ctl("plan").stdout)
