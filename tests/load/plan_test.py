"""What `shardbusctl plan` says about load, and the options that turn it on."""

import pytest
from daemons import Daemon, ctl, ctl_json, run_daemon
from naps import NODES, Cluster, eventually, shardbus


def test_the_plan_forecasts_load_and_advises_on_a_hot_key():
    with Cluster() as cluster:
        cluster.start(smoothing=2)
        cluster.ctl("rebalance", "--suspend")
        cluster.naps = {b"\xff hot": 30}
        cluster.send(rate=20)

        def plan_with(wanted):
            plan = cluster.ctl("plan")
            return wanted(plan) and plan

        plan = eventually(lambda: plan_with(lambda plan: plan["hot"]))
        (hot,) = plan["hot"]
        assert (hot["key"], hot["remedy"]) == ({"$bin": "ff20686f74"}, "single-flight")
        assert plan["moves"] == [] and plan["load_types"] == [{"type": "nap", "note": ""}]
        text = ctl("plan", node=cluster.daemons[1].address).stdout
        assert f"hot shard nap:{hot['shard']} on {hot['node']}" in text
        assert "shardbusctl isolate nap $'\\xff\\x20hot'" in text and "BUSY_AFTER" in text

        cluster.naps = {f"{{one shard}}{number}": 30 for number in range(10)}
        plan = eventually(lambda: plan_with(
            lambda plan: [one["key"] for one in plan["hot"] if one["shard"] != hot["shard"]]
            == [None] and len(plan["hot"]) == 1))
        assert f"shardbusctl split nap:{plan['hot'][0]['shard']}" in plan["hot"][0]["advice"]

        ids = zip(cluster.one_id_per_shard(), cluster.owners())
        cluster.naps = {entity: 30 for entity, owner in ids if owner == "b"}
        plan = eventually(lambda: plan_with(
            lambda plan: len(plan["moves"]) > 3 and not plan["hot"]))
        loads = {row["node"]: row for row in plan["loads"]}
        assert sorted(loads) == list(NODES) and loads["b"]["after"] < loads["b"]["before"]
        assert sum(row["after"] - row["before"] for row in loads.values()) == pytest.approx(0)


def test_the_load_of_an_isolated_key_leaves_its_old_shard_at_once():
    with Cluster() as cluster:
        cluster.start(smoothing=60)
        cluster.ctl("rebalance", "--suspend")
        cluster.naps = {"hot": 30}
        cluster.send(rate=20)
        eventually(lambda: cluster.ctl("plan")["hot"])
        shard = cluster.ctl("isolate", "nap", "hot")["to"]
        hot = eventually(lambda: [one for one in cluster.ctl("plan")["hot"]
                                  if one["shard"] == shard])
        assert cluster.ctl("plan")["hot"][0]["shard"] == shard
        assert [(one["key"], one["remedy"]) for one in hot] == [("hot", "isolated")]


def test_the_daemon_takes_the_strategy_and_refuses_a_node_with_other_settings():
    flags = ["--builtin-placement", "load-aware", "--builtin-load-threshold-percent"]
    with Daemon("--name", "a", *flags, "40") as a:
        address = a.ready().address
        types = eventually(lambda: ctl_json("plan", node=address)["load_types"])
        assert {one["type"] for one in types} == {"counter", "echo", "kv"}
        with Daemon("--name", "b", "--seeds", address, *flags, "30") as b:
            b.wait_for_line("config_mismatch", "load 40%", "load 30%")


def test_bad_settings_are_refused_with_their_range():
    done = run_daemon("--builtin-load-threshold-percent", "4")
    assert done.returncode != 0 and "5..1000" in done.stderr
    with pytest.raises(shardbus.InvalidArgument, match="load_smoothing_seconds"):
        shardbus.RebalancePolicy(load_smoothing_seconds=0)
