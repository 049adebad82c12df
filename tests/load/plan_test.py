"""What `shardbusctl plan` says about load, and the options that turn it on."""

import time

import pytest
import shardbus
from daemons import PATIENCE, Daemon, ctl_json, run_daemon
from naps import NODES, Naps
from waiting import wait_until


def plan_with(cluster, wanted):
    """Waits until `shardbusctl plan` shows a plan that is wanted, and returns that."""
    def shown():
        time.sleep(0.2)  # load changes over seconds, and each look starts a process
        plan = cluster.ctl_json("plan")
        return wanted(plan) and plan

    return wait_until(shown, "the plan follows the load", 2 * PATIENCE)


def test_the_plan_forecasts_load_and_advises_on_a_hot_key():
    with Naps() as cluster:
        cluster.start_workers(smoothing=2)
        cluster.ctl_json("rebalance", "--suspend")
        cluster.naps = {b"\xff hot": 30}
        cluster.send(rate=20)

        # A key's rate has its own window, and looks harmless until that is full enough.
        plan = plan_with(cluster, lambda plan: any(
            one["remedy"] != "isolate" for one in plan["hot"]))
        (hot,) = plan["hot"]
        assert (hot["key"], hot["remedy"]) == ({"$bin": "ff20686f74"}, "single-flight")
        assert plan["moves"] == [] and plan["load_types"] == [{"type": "nap", "note": ""}]
        text = cluster["b"].ctl("plan").stdout
        assert f"hot shard nap:{hot['shard']} on {hot['node']}" in text
        assert "shardbusctl isolate nap $'\\xff\\x20hot'" in text and "BUSY_AFTER" in text

        cluster.naps = {f"{{one shard}}{number}": 30 for number in range(10)}
        plan = plan_with(cluster, lambda plan: len(plan["hot"]) == 1 and [None] == [
            one["key"] for one in plan["hot"] if one["shard"] != hot["shard"]])
        assert f"shardbusctl split nap:{plan['hot'][0]['shard']}" in plan["hot"][0]["advice"]

        ids = zip(cluster.one_id_per_shard(), cluster.owners("nap"))
        cluster.naps = {entity: 30 for entity, owner in ids if owner == "b"}
        plan = plan_with(cluster, lambda plan: len(plan["moves"]) > 3 and not plan["hot"])
        loads = {row["node"]: row for row in plan["loads"]}
        assert sorted(loads) == list(NODES) and loads["b"]["after"] < loads["b"]["before"]
        assert sum(row["after"] - row["before"] for row in loads.values()) == pytest.approx(0)


@pytest.mark.full
def test_the_load_of_an_isolated_key_leaves_its_old_shard_at_once():
    with Naps() as cluster:
        cluster.start_workers(smoothing=60)
        cluster.ctl_json("rebalance", "--suspend")
        cluster.naps = {"hot": 30}
        cluster.send(rate=20)
        plan_with(cluster, lambda plan: plan["hot"])
        shard = cluster.ctl_json("isolate", "nap", "hot")["to"]
        plan = plan_with(cluster, lambda plan: shard in [one["shard"] for one in plan["hot"]])
        hot = [one for one in plan["hot"] if one["shard"] == shard]
        assert cluster.ctl_json("plan")["hot"][0]["shard"] == shard
        assert [(one["key"], one["remedy"]) for one in hot] == [("hot", "isolated")]


def test_the_daemon_takes_the_strategy_and_refuses_a_node_with_other_settings():
    flags = ["--builtin-placement", "load-aware", "--builtin-load-threshold-percent"]
    with Daemon("--name", "a", *flags, "40") as a:
        address = a.ready().address
        types = wait_until(lambda: ctl_json("plan", node=address)["load_types"])
        assert {one["type"] for one in types} == {"counter", "echo", "kv"}
        with Daemon("--name", "b", "--seeds", address, *flags, "30") as b:
            b.wait_for_line("config_mismatch", "load 40%", "load 30%")


def test_bad_settings_are_refused_with_their_range():
    done = run_daemon("--builtin-load-threshold-percent", "4")
    assert done.returncode != 0 and "5..1000" in done.stderr
    with pytest.raises(shardbus.InvalidArgument, match="load_smoothing_seconds"):
        shardbus.RebalancePolicy(load_smoothing_seconds=0)
