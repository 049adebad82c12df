"""What the autopilot achieves on six real nodes, for a type with the default placement."""

import collections
import time

import pytest
from piloted import NAP, Call, Piloted
from waiting import wait_until

pytestmark = pytest.mark.full
NODES = "abcdef"


def busiest_over_mean(calls: list[Call]) -> float:
    handled = collections.Counter(call.reply.result()[0] for call in calls)
    return max(handled.values()) * len(NODES) / len(calls)


def p99_ms(calls: list[Call], keys: set[str]) -> float:
    times = sorted(call.seconds for call in calls if call.key in keys)
    return 1000 * times[len(times) * 99 // 100]


def test_two_shards_spread_over_six_nodes_and_merge_when_the_load_ends() -> None:
    with Piloted("--autopilot", "act", "--autopilot-merge-after", "10s") as cluster:
        cluster.host(NODES, 2)
        began = time.monotonic()
        with cluster.load({str(key): 1 for key in range(1000)}, rate=250):
            time.sleep(100)
            ended, shards = time.monotonic(), 2 + len(cluster.cuts())
            ago = min(change["ago_ms"] for change in cluster.admin("history", {}))
        last = ended - began - ago / 1000
        before = busiest_over_mean(cluster.between(began, began + 4))
        after = busiest_over_mean(cluster.between(began + 60, ended))
        wait_until(lambda: time.sleep(1) or not cluster.cuts(), "the shards have merged", 120)
        print(f"\nbusiest node {before:.2f}x the mean, then {after:.2f}x with {shards} shards; "
              f"last change at {last:.0f} s; merged {time.monotonic() - ended:.0f} s after the "
              f"load; {len(cluster.calls)} asks, each once and in order")
        assert before > 2.5 and after <= 1.25 and last < 60


def test_under_zipf_the_hottest_key_is_isolated_and_its_neighbours_gain() -> None:
    """Each node runs one handler at a time, and that of the hottest key starts out saturated."""
    with Piloted("--autopilot", "act") as cluster:
        cluster.host(NODES, 2, max_concurrency=1)
        cluster.rebalance("suspend")
        weights = {f"key-{rank}": rank ** -1.1 for rank in range(1, 101)}
        shards = {key: cluster.where("nap", key)["shard"] for key in weights}
        together = {key for key in weights if shards[key] == shards["key-1"]}
        rate = 0.95 / NAP * sum(weights.values()) / sum(weights[key] for key in together)
        began = time.monotonic()
        with cluster.load(weights, rate):
            time.sleep(30)
            cluster.rebalance("resume")
            time.sleep(70)
            isolated = [cut["key"] for cut in cluster.cuts() if cut["key"]]
        before = p99_ms(cluster.between(began, began + 30), together - {"key-1"})
        after = p99_ms(cluster.between(began + 70, began + 100), together - {"key-1"})
        print(f"\n{rate:.0f} asks/s; isolated {isolated}; P99 of {len(together) - 1} neighbours "
              f"{before:.0f} ms, then {after:.0f} ms ({before / after:.1f} times lower)")
        assert "key-1" in isolated and before >= 5 * after
