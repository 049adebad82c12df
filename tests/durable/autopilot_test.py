"""The autopilot moves shards between two databases. store/balancer_test.cpp has its rules."""

import contextlib
import signal
import subprocess
import time

import pytest
import shardbus
from counter_load import ONE, Writers, ask_all, summary
from daemons import PATIENCE, SLOWER, Daemon, ctl, ctl_json, read_line
from load import Load
from postgres import program
from replicated import Replicated
from several import sql, stored_states
from stored import BUILTIN_SHARDS
from waiting import wait_until

full = pytest.mark.full
LONG = 4 * PATIENCE * SLOWER  # after a slow count, the node rests for 20 times as long


def piloted(start, size, mode, entities):
    cluster = start(size, "--autopilot", mode, "--autopilot-merge-after", "1s",
                    "--store-timeout", "60s", persistence="state")
    names = [f"counter-{number}" for number in range(entities)]
    ask_all(cluster[1], names, "add", ONE)
    return cluster, names


def plan(node):
    return ctl_json("plan", node=node.address)["databases"]


def moved_shards(node):
    return [one for one in ctl_json("history", "--limit", "1000", node=node.address)
            if one["why"].startswith("database_")]


def await_event(cluster, event, patience=LONG):
    wait_until(lambda: any(node.logged(f"autopilot.database_{event}") for node in cluster), event,
               patience)


@contextlib.contextmanager
def stalled_copy(database):
    with subprocess.Popen([program("psql"), "-XqAt", database.url], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as psql:
        print("BEGIN; LOCK shardbus.entities IN SHARE MODE; SELECT 1;", file=psql.stdin, flush=True)
        assert read_line(psql.stdout, "the lock") == "1"
        yield


def test_advice_has_figures_respects_tags_and_moves_nothing(start, several):
    cluster, _ = piloted(start, 1, "advise", 1200)
    several.add()
    await_event(cluster, "advice")
    [move] = plan(cluster[1])["moves"]
    assert [move[key] for key in ("to", "why", "load", "mean")] == [
        "second", "database_rows", 1200, 600]
    assert move["shards"] in ctl("plan", node=cluster[1].address).stdout
    several.store("set", "first", "--tag", "region=eu")
    several.store("confine", "counter", "--tag", "region=eu")
    wait_until(lambda: not plan(cluster[1])["moves"], "the advice ends", LONG)
    assert several.store("databases")["moves"] == []


@pytest.mark.parametrize("how", ["SIGTERM", pytest.param("SIGKILL", marks=full),
                                 pytest.param("suspend", marks=full)])
def test_an_interrupted_move_is_resumed(start, several, how):
    cluster, names = piloted(start, 3 if how == "SIGKILL" else 2, "act", 1200)
    first, other = cluster[1], cluster[2]
    ctl_json("rebalance", "--suspend", node=first.address)
    several.add()
    with stalled_copy(several.second):
        ctl_json("rebalance", "--resume", node=first.address)
        await_event(cluster, "advice")
        wait_until(lambda: sql(several.second, "SELECT 1 FROM pg_locks WHERE NOT granted"),
                   "the copy waits")
        assert "autopilot" in several.refusal("move", "counter", "--rollback")
        assert not other.logged("autopilot.database_advice")
        if how == "suspend":
            ctl_json("rebalance", "--suspend", node=first.address)
            several.store("set", "second", "--tag", "tier=ssd")
            ctl_json("rebalance", "--resume", node=first.address)
        else:
            first.send(signal.Signals[how])
            assert first.wait_ended() == (0 if how == "SIGTERM" else -signal.SIGKILL)
    await_event(cluster, "moved")
    wait_until(lambda: moved_shards(other), "the history has the move")
    assert {(one["from"], one["to"], one["why"], one["actor"]) for one in moved_shards(other)} == {
        ("first", "second", "database_rows", "autopilot")}
    assert "database_rows" in ctl("history", "--limit", "1000", node=other.address).stdout
    rows = [one["rows"] for one in plan(other)["loads"]]
    assert sum(rows) == several.first.count("entities") == 1200 and max(rows) < 620
    assert set(ask_all(other, names, "get").values()) == {1}


@full
def test_it_waits_for_a_member_that_runs_without_it(start, several):
    cluster, _ = piloted(start, 1, "act", 1200)
    with Daemon("--seeds", cluster[1].address, "--builtin-types", "false") as plain:
        plain.ready()
        several.add()
        wait_until(lambda: "without the autopilot" in str(plan(cluster[1])), "it says why", LONG)
        assert several.store("databases")["moves"] == []
    await_event(cluster, "moved")


@full
def test_it_does_not_work_through_a_pooler():
    with Replicated() as database:
        database.add_pooler()
        with Daemon("--store", database.url_with(), "--autopilot", "act") as node:
            node.ready().wait_for_log("autopilot.database_failed")
            assert "is a connection pooler" in plan(node)["error"]


@full
def test_one_of_two_databases_holds_80_percent_of_100_000_entities(start, several):
    cluster, names = piloted(start, 2, "act", 100_000)
    node, writers = cluster[1], Writers(names)
    ctl_json("rebalance", "--suspend", node=node.address)
    several.add()
    several.store("move", "counter", "--to", "second", "--shards", "0-50")
    several.store("move", "counter", "--drop-source")
    before = [database.count("entities") for database in (several.first, several.second)]
    assert before[0] == pytest.approx(80_000, rel=0.01)
    with Load(cluster, writers.add, senders=8, rest=0.02) as load:
        began = time.monotonic()
        ctl_json("rebalance", "--resume", node=node.address)
        await_event(cluster, "moved", 600)
        took = time.monotonic() - began
        wait_until(lambda: moved_shards(node), "the history has the move")
        load.advance(500)
    in_second = {*range(51), *(one["shard"] for one in moved_shards(node))}
    first = {name: total for name, total in stored_states(several.first).items()
             if shardbus.shard_of(name.encode(), BUILTIN_SHARDS) not in in_second}
    second = stored_states(several.second)
    after = [len(first), len(second)]
    print(f"entities {before} -> {after}, {max(after) / 50_000:.3f} times the mean, in "
          f"{took:.0f} s under {2 * load.succeeded} writes; longest ask {writers.longest:.2f} s")
    assert max(after) <= 1.25 * 50_000 and first | second == writers.totals
    assert [one["rows"] for one in plan(node)["loads"]] == after
    assert summary(node)["entities"] == sum(after) == 100_000
    assert several.first.count("entities") == before[0]
