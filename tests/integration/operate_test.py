"""Operators' moves: plan, apply, move, cordon, drain, rebalance, history on three real nodes."""

import concurrent.futures
import json
import signal

import pytest

from cluster import Cluster
from daemons import ctl, ctl_json
from ports import free_address
from raw_peer import wait_until


@pytest.fixture(name="shared", scope="module")
def fixture_shared():
    with Cluster("--cluster", "operate") as cluster:
        cluster.form("a", "b", "c")
        cluster.wait_settled()
        yield cluster


@pytest.fixture(name="cluster")
def fixture_cluster(shared):
    """The three nodes; the orders of a test are taken back after it."""
    yield shared
    orders = shared.coordinator().admin("moves")
    for name in {*orders["cordoned"], *orders["draining"]}:
        shared.ctl_json("uncordon", name)
    if orders["suspended"]:
        shared.ctl_json("rebalance", "--resume")
    for pin in orders["pins"]:
        shared.ctl_json("unpin", f"{pin['type']}:{pin['shard']}")
    shared.wait_settled()


def shard_of(cluster, entity):
    return cluster.ctl_json("where", "counter", entity)["shard"]


def other_than(owner):
    return "b" if owner != "b" else "c"


def test_a_shard_moves_with_the_state_of_its_entities(cluster):
    cluster.ctl_json("ask", "counter", "mover", "reset")
    cluster.ctl_json("ask", "counter", "mover", "add", '{"amount": 5}')
    shard = f"counter:{shard_of(cluster, 'mover')}"
    owner = cluster.ctl_json("where", "counter", "mover")["owner"]
    target = other_than(owner)
    moved = cluster.ctl_json("move", shard, target, "--actor", "tester")
    assert (moved["from"], moved["to"], moved["pinned"]) == (owner, target, False)
    assert cluster.ctl_json("where", "counter", "mover")["owner"] == target
    assert cluster.ctl_json("ask", "counter", "mover", "get") == {"reply": 5}
    last = cluster.ctl_json("history", "--shard", shard)[-1]
    assert (last["from"], last["to"], last["why"], last["actor"]) == (
        owner, target, "ordered", "tester")
    assert last["generation"] == moved["generation"]


@pytest.mark.parametrize("words, status, text", [
    (("move", "counter", "b"), 2, "'counter' is no shard"),
    (("move", "counter:x", "b"), 2, "'counter:x' is no shard"),
    (("move", "counter:256", "b"), 1, "no shard counter:256: counter has 256 shards, 0..255"),
    (("unpin", "counter:999"), 1, "no shard counter:999: counter has 256 shards, 0..255"),
    (("history", "--type", "nosuch"), 1, "no_such_type: nosuch"),
    (("history", "--shard", "counter:999"), 1, "no shard counter:999"),
    (("drain", "a", "--undo"), 2, "shardbusctl uncordon a"),
    (("apply", "plan"), 2, "'plan' is no plan id"),
    (("apply", "1-2-3"), 1, "`shardbusctl plan` gives a new one"),
    (("move", "nope:1", "b"), 1, "no_such_type"),
    (("move", "counter:1", "z"), 1, "no member is named 'z'"),
    (("cordon", "z"), 1, "no member is named 'z'"),
    (("uncordon", "z"), 1, "no member is named 'z'"),
    (("drain", "z"), 1, "no member is named 'z'"),
    (("apply", "1-2-3"), 1, "plan '1-2-3' is none any more"),
    (("rebalance", "--suspend", "--resume"), 2, "excludes"),
])
def test_what_cannot_be_done_is_refused_in_words(cluster, words, status, text):
    done = cluster.ctl(*words)
    assert done.returncode == status, done.stderr
    assert text in done.stderr


def try_to_apply_shown_plan(cluster):
    """Gives None if the plan has changed meanwhile, as it does when a shard's cooldown ends."""
    plan = cluster.ctl_json("plan")
    if f"shardbusctl apply {plan['plan']}" not in cluster.ctl("plan").stdout:
        return None
    done = cluster.ctl("--json", "apply", plan["plan"])
    assert done.returncode == 0 or "stale_plan" in done.stderr, done.stderr
    return (plan, json.loads(done.stdout)) if done.returncode == 0 else None


def test_a_plan_is_shown_and_applied_once(cluster):
    cluster.ctl_json("rebalance", "--suspend")
    assert cluster.ctl_json("rebalance") == {"suspended": True}
    for shard in range(12):
        cluster.ctl_json("move", f"counter:{shard}", "a")
    cluster.ctl_json("ask", "echo", "x", "hello", "1")
    before = cluster.owners()
    plan, applied = wait_until(lambda: try_to_apply_shown_plan(cluster))
    assert {move["from"] for move in plan["moves"]} == {"a"}
    assert all(move["why"] == "balance" and move["entities"] is not None and
               move["bytes"] is not None and move["pause_ms"] > 0 for move in plan["moves"])
    assert applied == {"applied": plan["plan"], "moves": len(plan["moves"])}
    after = cluster.owners()
    assert max(map(after.count, "abc")) - min(map(after.count, "abc")) <= 1
    changed = {i for i, owner in enumerate(after) if owner != before[i]}
    assert changed == {move["shard"] for move in plan["moves"] if move["type"] == "counter"}
    rows = cluster.ctl_json("history", "--limit", str(len(plan["moves"])))
    assert {(row["why"], row["to"]) for row in rows} == {
        ("ordered", move["to"]) for move in plan["moves"]}
    again = cluster.ctl("apply", plan["plan"])
    assert again.returncode == 1 and "stale_plan" in again.stderr
    assert cluster.ctl_json("plan")["moves"] == []


def test_a_drained_node_has_no_shards_and_gets_them_again(cluster):
    cluster.ctl_json("ask", "counter", "drained", "reset")
    for _ in range(3):
        cluster.ctl_json("ask", "counter", "drained", "add", '{"amount": 1}')
    done = cluster.ctl_json("drain", "b", "--actor", "drainer")
    assert done["drained"] == "b" and done["shards"] > 0
    assert "b" not in cluster.owners() + cluster.owners("kv")
    assert cluster.ctl_json("moves")["draining"] == ["b"]
    assert cluster.ctl_json("ask", "counter", "drained", "get") == {"reply": 3}
    moves = cluster.ctl_json("history", "--limit", "50")
    assert {one["actor"] for one in moves if one["why"] == "drained"} == {"drainer"}
    assert {one["name"] for one in cluster.ctl_json("members") if one["draining"]} == {"b"}
    assert cluster.ctl_json("uncordon", "b", "--actor", "filler") == {"uncordoned": "b"}
    wait_until(lambda: cluster.owners().count("b") >= 85, "b has shards again")
    back = [one for one in cluster.ctl_json("history", "--limit", "50") if one["to"] == "b"]
    assert {(one["why"], one["actor"]) for one in back} == {("balance", "filler")}
    assert cluster.ctl_json("ask", "counter", "drained", "get") == {"reply": 3}


@pytest.mark.full
def test_the_last_host_of_a_type_cannot_be_drained(cluster):
    cluster.ctl_json("drain", "b")
    cluster.ctl_json("drain", "c")
    refused = cluster.ctl("drain", "a")
    assert refused.returncode == 1
    assert "no other node may take the shards of" in refused.stderr


@pytest.mark.full
def test_a_cordoned_node_keeps_its_shards_and_gets_no_more(cluster):
    cluster.ctl_json("cordon", "c")
    before = cluster.owners()
    cluster.ctl_json("drain", "b")
    after = cluster.owners()
    assert after.count("b") == 0
    assert [i for i, owner in enumerate(after) if owner == "c"] == [
        i for i, owner in enumerate(before) if owner == "c"]


def test_a_pinned_shard_stays_until_it_is_unpinned(cluster):
    owner = cluster.owners()[7]
    target = other_than(owner)
    assert cluster.ctl_json("move", "counter:7", target, "--pin")["pinned"] is True
    assert cluster.ctl_json("moves")["pins"] == [{"type": "counter", "shard": 7, "node": target}]
    cluster.ctl_json("drain", target)
    assert cluster.owners()[7] != target
    cluster.ctl_json("uncordon", target)
    wait_until(lambda: cluster.owners()[7] == target, "it is where it is pinned")
    assert cluster.ctl_json("unpin", "counter:7") == {"unpinned": "counter:7"}
    assert cluster.ctl_json("moves")["pins"] == []


@pytest.mark.full
@pytest.mark.parametrize("words, part", [
    (["--actor", "ok", "my node"], "'my node' is no name of a node"),
    (["--actor", "ok", "x" * 65], "is no name of a node: 1 to 64"),
    (["--actor", "ok", "\u00fc"], "is no name of a node"),
    (["--actor", "a" * 63 + "\u00e9", "a"], "actor is 65 bytes long"),
])
def test_a_text_that_the_others_could_not_read_is_no_part_of_the_table(cluster, words, part):
    done = cluster.ctl("move", "counter:5", "--pin", *words[:2], words[2])
    assert done.returncode in (1, 2) and part in done.stderr, done.stderr
    assert cluster.ctl_json("moves")["pins"] == []


def test_a_pin_to_a_node_that_has_yet_to_join_does_not_wait(cluster):
    done = cluster.ctl_json("move", "kv:3", "zed", "--pin")
    assert done["pinned"] is True and done["waits_for_node"] is True
    assert "when that node joins" in cluster.ctl("move", "kv:3", "zed", "--pin").stdout
    owner = cluster.owners("kv")[4]
    assert "already there" in cluster.ctl("move", "kv:4", owner).stdout


def test_orders_outlive_the_coordinator(cluster):
    cluster.ctl_json("cordon", "c")
    cluster.ctl_json("rebalance", "--suspend")
    members = cluster.ctl_json("members")
    coordinator = next(one for one in members if one["coordinator"])["name"]
    stopped = cluster[coordinator]
    other = cluster.others(stopped)[0]

    def another_decides():
        members = other.poll("members") or ()
        return any(one["coordinator"] and one["name"] != coordinator for one in members)

    stopped.send(signal.SIGSTOP)
    try:
        wait_until(another_decides, "another coordinator", patience=30)
        moves = ctl_json("moves", node=other.address)
        assert moves["cordoned"] == ["c"] and moves["suspended"] is True
    finally:
        stopped.send(signal.SIGCONT)
    # The node that stood still comes back as a new incarnation, and hears of the orders.
    again = ctl("wait", "--members", "3", "--timeout", "20s", node=other.address)
    assert again.returncode == 0, again.stderr
    assert ctl_json("moves", node=stopped.address)["cordoned"] == ["c"]


def start_drain(pool, cluster, via, name):
    """Gives the future of a `drain`, once the coordinator has taken the order."""
    drain = pool.submit(via.ctl, "drain", name, "--deadline", "20s")
    wait_until(lambda: cluster.admin("moves")["draining"] == [name], "the order is taken")
    return drain


@pytest.mark.full
def test_a_drain_whose_node_dies_or_that_is_taken_back_is_not_done():
    with Cluster("--failure-timeout", "20s") as cluster, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        first = cluster.add("a")
        cluster.add("c")  # without a majority, the coordinator would soon take no command
        for how, why in (("kill", "b ended while it was drained"),
                         ("uncordon", "took the drain of b back")):
            other = cluster.add("b")
            wait_until(lambda: "b" in cluster.owners(), "b owns something")
            other.pause()  # it hands nothing over
            drain = start_drain(pool, cluster, first, "b")
            if how == "kill":
                other.kill()
            else:
                first.ctl_json("uncordon", "b")
            done = drain.result()
            other.kill()
            assert done.returncode == 5, done.stdout
            assert why in done.stderr
            first.ctl("uncordon", "b")  # names outlive processes


# It answered at once that it knows no member of that name, and that was taken for its end.
@pytest.mark.full
def test_a_drain_outlives_the_node_that_it_was_asked_through():
    with Cluster() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        first = cluster.add("a")
        asked = cluster.add("b", listen=free_address(), seeds=[first.address])
        drained = cluster.add("c")
        cluster.wait()
        drained.pause()  # it hands nothing over for a while
        drain = start_drain(pool, cluster, asked, "c")
        asked.kill()
        asked.start(wait=False).daemon.wait_for_log("daemon.started")
        drained.resume()
        asked.start()
        done = drain.result()
        # 4: an answer was lost with the node, and nobody knows.
        assert done.returncode in (0, 4), done.stderr
