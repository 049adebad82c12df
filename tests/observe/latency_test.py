"""Percentiles per shard. Upper bounds depend on the machine; see latency_figures_test.py."""

import asyncio
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import shardbus
from cluster import Cluster
from daemons import ctl
from http_cluster import HTTP
from observed import api, scrape
from waiting import wait_until

ROUNDING = 0.96


def sleeper(name: str, shards: int = 1, **options: Any) -> type:
    @shardbus.host(name, shards=shards, **options)
    class Sleeper:
        def __init__(self, ctx: shardbus.Context) -> None:
            self.naps = 0

        def save(self) -> int:
            return self.naps

        def load(self, naps: int) -> None:
            self.naps = naps

        async def nap(self, seconds: float) -> None:
            self.naps += 1
            await asyncio.sleep(seconds)

    return Sleeper


def latency(cluster: Cluster, *type_name: str) -> list[dict[str, Any]]:
    report = cluster.ctl_json("shards", *type_name, "--latency")
    assert report["missing"] == []
    return report["shards"]


@pytest.fixture(scope="module")
def pair() -> Iterator[Cluster]:
    """Asks enter at the node a, and the worker is at b."""
    with Cluster(*HTTP, "--min-members", "2", fixed=True) as cluster:
        cluster.start("a", "b")
        names = ["queue", "late", "idle", "quiet"]
        cluster.worker(cluster["b"], [sleeper(name) for name in names] * 2)  # repeats are allowed
        cluster.wait(types=names)
        yield cluster


def test_a_workers_queue_counts_and_every_tool_shows_it(pair: Cluster) -> None:
    entity = pair["a"].client.entity("queue", "q")
    entity.tell("nap", 3)
    for _ in range(4):
        entity.ask("nap", 0.02, timeout=30)
    (row,) = latency(pair, "queue")
    assert (row.pop("node"), row["shard"], row["asks"], row["samples"]) == ("b", 0, 4, 4)
    assert row["p50_us"] >= 20_000 * ROUNDING and row["p99_us"] >= 100_000
    assert api(pair["a"].daemon, "latency?node=b&type=queue") == [row]
    metric = scrape(pair["b"].daemon)
    assert metric("shard_latency_seconds", type="queue", percentile="99") == pytest.approx(
        row["p99_us"] / 1e6)
    assert re.search(rf"\nqueue +0 +b +4 +4 +{row['p50_us'] / 1000:.3f} ",
                     pair.ctl("shards", "--latency").stdout)


def test_an_ask_that_times_out_counts(pair: Cluster) -> None:
    with pytest.raises(shardbus.ShardbusError):
        pair["a"].client.entity("late", "l").ask("nap", 3, timeout=2)
    (row,) = wait_until(lambda: latency(pair, "late"), "a sample")
    assert row["p50_us"] >= 100_000


def test_no_asks_and_wrong_arguments_are_explained(pair: Cluster) -> None:
    assert pair.ctl("shards", "idle", "--latency").stdout.startswith("No asks")
    assert pair.ctl_json("shards", "idle") == pair.ctl_json("shards", "--type", "idle")
    unknown = ctl("shards", "nope", "--latency", node=pair.address)
    assert unknown.returncode != 0 and "nope" in unknown.stderr
    with pytest.raises(shardbus.InvalidArgument, match="limit is 4097"):
        pair["a"].client.entity("$node", "").ask("latency", {"limit": 4097})


@pytest.mark.full
def test_a_quiet_shard_is_timed_beside_a_flood(pair: Cluster) -> None:
    bus = pair["b"].client
    hot = next(key for key in map(str, range(99)) if pair.where("echo", key)["owner"] == "b")
    for _ in range(10):
        for future in [bus.entity("echo", hot).ask_future("get") for _ in range(500)]:
            future.result()
        bus.entity("quiet", "q").ask("nap", 0)
    assert latency(pair, "quiet")[0]["samples"] == 10
    assert latency(pair, "echo")[0]["asks"] == pytest.approx(5000, rel=0.3)


@pytest.mark.full
def test_all_shards_are_listed_but_only_the_slowest_exported() -> None:
    with Cluster(*HTTP) as cluster:
        node = cluster.add("a")
        cluster.worker(node, [sleeper("wide", 5000)])
        cluster.wait(types=["wide"])
        entities = [node.client.entity("wide", f"{n}-key") for n in range(40)]
        for entity in entities:
            entity.ask("nap", 0)
        rows = latency(cluster, "wide")
        assert sorted(row["shard"] for row in rows) == sorted({one.shard_id() for one in entities})
        assert max(row["shard"] for row in rows) > 4096 and len(latency(cluster)) == len(rows)
        exported = [round(one.value * 1e6) for one in scrape(node.daemon).samples
                    if one.labels.get("percentile") == "99"]
        assert exported == [row["p99_us"] for row in rows[:16]]


def test_idle_passivations_renewals_and_pool_use_are_counted(tmp_path: Path) -> None:
    with Cluster(*HTTP, "--store", f"sqlite:{tmp_path}/db") as cluster:
        node = cluster.add("a")
        cluster.worker(node, [sleeper("brief", persistence="state", idle_timeout=0.2)])
        cluster.wait(types=["brief"])
        node.ask("brief", "b", "nap", 0)
        wait_until(lambda: node.counter("idle_passivations") > 0, "a passivation")
        wait_until(lambda: node.counter("lease_renewals") > 0, "a renewal")
        metric = scrape(node.daemon)
        assert metric("store_pool_size", database="0") == 1
        assert metric("store_pool_busy_seconds_total", database="0") > 0
