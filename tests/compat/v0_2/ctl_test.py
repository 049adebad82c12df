"""JSON fields and exit codes of shardbusctl 0.2.0. command_line.txt has every flag."""

import contextlib
import json
import subprocess
import threading
import time

import pytest
import shardbus
from v0_1.harness import PATIENCE, background, check_shape, run, start_broker, wait_until

from .entities import Account
from .support import CTL, HTTP, PATIENT, check_fields, get, offline

ACTOR = ("--actor", "ada")


@pytest.fixture(scope="module")
def pair():
    """Two brokers with rebalancing suspended, so that `a` starts with every shard."""
    flags = (*PATIENT, *HTTP, "--roles", "web")
    with start_broker("a", *flags) as first:
        first.ctl("rebalance", "--suspend")
        with start_broker("b", "--seeds", first.address, *flags) as second:
            first.ctl("wait", "--members", 2, "--type", "kv", "--type", "counter")
            yield first, second


def check(broker, command, label=None):
    return check_fields(label or command.split()[0], broker.ctl(*command.split()))


def check_api(broker, query):
    return check_fields("/api/" + query.split("?")[0],
                        lambda: json.loads(get(broker, "/api/" + query)[2]))


@contextlib.contextmanager
def following_events(broker, *flags):
    command = (CTL, "--node", broker.address, "--json", "events", "--for", f"{PATIENCE}s", *flags)
    with background(*command, stdout=subprocess.PIPE) as process:
        events = map(json.loads, process.stdout)
        assert next(events)["kind"] == "subscribed"
        yield events


def test_keygen_and_key_flags(node):
    check_fields("keygen", node.guest)
    check_fields("keygen --cluster", node.generated)
    offline("keygen", node.folder / "guest", code=1)
    keys = node.keys("guest")
    flags = ("--server-key", keys["server_key"], "--client-key")
    assert node.broker.ctl(*flags, keys["client_key"], "status")["node"] == "a"
    check_shape(node.broker.ctl(*flags, keys["client_key"], "entities", "kv", code=1),
                {"error": {"name": "not_authorised", "number": 17}})
    node.broker.ctl(*flags, node.folder / "missing.key_secret", "status", code=2)


def test_keys():
    check_fields("keys", offline("keys", "-", "--shards", 4, "--nodes", 2, input="a\nb\na\n"))
    offline("keys", "-", "--names", "a,b", "--add", "c", "--type", "kv", "--exact", input="a\n")


def test_status_and_members(node, pair):
    check(node, "status")
    check(pair[0], "members")
    check(pair[0], "shards")
    check(pair[0], "where kv k")


def test_operation_ids(node):
    once = ("counter", "once", "add", '{"amount": 2}', "--operation", "first")
    assert [node.ctl("ask", *once)["reply"] for _ in range(2)] == [2, 2]
    node.ctl("tell", "counter", "once", "reset", "--operation", "second")
    check_shape(node.ctl("ask", "counter", "once", "reset", "--operation", "first", code=1),
                {"error": {"name": "operation_conflict", "number": 38}})


def test_entities_and_their_events(pair):
    ctl = pair[0].ctl
    with following_events(pair[0], "--entities") as events:
        check_shape(ctl("activate", "kv", "x"), {"created": True})
        ctl("activate", "kv", "y")
        check_fields("entities", ctl("entities", "kv", "--limit", 1, "--after", "w"))
        assert "y" in [one["id"] for one in ctl("entities", "kv", "--all")["entities"]]
        check(pair[0], "stats a")
        check_shape(ctl("passivate", "kv", "x"), {"passivated": True})
        check_fields("events --entities",
                     next(event for event in events if event["kind"] == "entity.deactivated"))
    run(CTL, "--node", pair[0].address, "events", "--count", 1000, "--for", "1ms", code=5)


def test_handoffs(pair):
    first, second = pair
    proceed = threading.Event()

    @shardbus.host("slow", shards=1)
    class Slow:
        def __init__(self, ctx):
            pass

        def save(self):
            return proceed.wait(PATIENCE)

        def load(self, state):
            pass

    def handoffs():
        # The move is refused until the coordinator knows of the second worker.
        run(CTL, "--node", first.address, "--timeout", "200ms", "move", "slow:0", "b", *ACTOR,
            code=None)
        return first.ctl("handoffs")

    with shardbus.Worker(first.address, [Slow]):
        first.ctl("wait", "--type", "slow")
        first.ctl("activate", "slow", "s")
        first.ctl("move", "kv:2", "later", "--pin")
        with shardbus.Worker(second.address, [Slow]), following_events(first) as events:
            check_fields("handoffs", wait_until(handoffs, "a handoff"))
            check(first, "moves")
            check_api(first, "moves")
            proceed.set()
            check_fields("events", next(one for one in events if one["kind"] == "shard.moved"))
            check(first, "history --type slow --limit 1")
            check_api(first, "history?type=slow&limit=1")


def under_load(entity, query):
    """Returns a function that sends a burst of asks and then runs the query."""
    def burst_and_query():
        for ask in [entity.ask_future("get", timeout=PATIENCE) for _ in range(100)]:
            ask.result()
        return query()

    return burst_and_query


def test_traffic(pair):
    first = pair[0]
    with shardbus.connect(first.address) as client:
        hot = client.entity("counter", "hot")
        wait_until(under_load(hot, lambda: first.ctl("hot")["keys"]), "a hot key")
        check_fields("hot", under_load(hot, lambda: first.ctl("hot", "--limit", 3)))
        check_fields("top", under_load(hot, lambda: first.ctl("top", "--count", 1)))
        check_fields("/api/traffic", under_load(
            hot, lambda: json.loads(get(first, "/api/traffic?keys=3&shards=3")[2])))


@pytest.mark.full
def test_plan_with_a_hot_shard(pair):
    first, second = pair

    @shardbus.host("busy", shards=4, placement="load-aware",
                   rebalance=shardbus.RebalancePolicy(load_smoothing_seconds=1))
    class Busy:
        def __init__(self, ctx):
            pass

        def get(self):
            time.sleep(0.005)

    with shardbus.Worker(first.address, [Busy]) as worker, shardbus.Worker(second.address, [Busy]):
        first.ctl("wait", "--type", "busy")
        plan = under_load(worker.entity("busy", "b"), lambda: first.ctl("plan"))
        wait_until(lambda: any(shard["key"] for shard in plan()["hot"]), "a hot shard")
        check_fields("plan", plan)


def test_spread(pair):
    check(pair[0], "spread kv banner --copies 2 --repin --deadline 1m --actor ada")
    check(pair[0], "spread kv banner --copies 2 --undo", "spread --undo")


def test_partitions(pair):
    first = pair[0]
    first.ctl("activate", "counter", "cart")
    check(first, f"split counter:{shardbus.shard_of(b'cart', 256)} --dry-run", "split --dry-run")
    check_shape(check(first, "split counter:17 --deadline 1m --actor ada"), {"to": 256})
    check(first, "isolate counter cart")
    check(first, "partitions --type counter")
    check(first, "where counter cart", "where, isolated")
    check(first, "isolate counter cart --undo", "isolate --undo")
    check(first, "merge counter:17")
    first.ctl("merge", "counter:17", code=1)


def test_stored_data_and_dead_letters(node):
    with shardbus.Worker(node.address, [Account], **node.keys()) as worker:
        node.ctl("wait", "--type", "account")
        account = worker.entity("account", "s")
        account.ask("deposit", 5)
        account.ask("deposit_later", {"seconds": 3600, "amount": 1})
        account.ask("transfer", {"to": "t", "amount": 1, "method": "unfinished"})
        account.ask("deposit", 5)
        wait_until(lambda: "unfinished" in str(node.ctl("dead-letters")), "a dead letter")
        for source in ((), ("--store", node.store, "--cluster", "shardbus")):
            check_fields("state", node.ctl("state", "account", "73", "--hex", *source))
            check_fields("events TYPE ID", node.ctl("events", "account", "s", "--after", 1,
                                                    "--limit", 1, *source))
            check_fields("dead-letters", node.ctl("dead-letters", "--all", *source))
            check_fields("store status", node.ctl("store", "status", *source))
        check_shape(node.ctl("state", "account", "nobody"), {"stored": False})
        node.ctl("dead-letters", "--redeliver", 2, code=1)

    @shardbus.host("account", shards=8, persistence="events")
    class Repaired(Account):
        def unfinished(self, amount):
            self.ctx.entity("absent", "x").tell("wait")

    with shardbus.Worker(node.address, [Repaired], **node.keys()):
        node.ctl("wait", "--type", "account")
        check_shape(node.ctl("dead-letters", "--redeliver", 1, "--operation", "again"),
                    {"redelivered": 1})
        check_fields("state, with an outbox", node.ctl("state", "account", "t"))
    check(node, "dead-letters --remove-through 1", "dead-letters --remove-through")


def test_backup_and_restore(node, tmp_path):
    node.ctl("ask", "counter", "saved", "add", '{"amount": 4}')
    archive, copy = tmp_path / "backup", ("--store", f"sqlite:{tmp_path}/copy.db")
    check_fields("store backup", offline("store", "backup", archive, "--store", node.store))
    check_fields("store verify --shards", offline("store", "verify", archive, "--shards"))
    check_fields("store restore", offline("store", "restore", archive, *copy, "--cluster", "new"))
    assert offline("state", "counter", "saved", *copy, "--cluster", "new")["revision"] == 1
    check_shape(offline("store", "restore", archive, *copy, "--cluster", "new", code=1),
                {"error": {"name": "config_mismatch"}})
