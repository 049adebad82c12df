"""`split`, `merge` and `isolate` on real brokers, with entities in Python workers."""

import concurrent.futures
import contextlib
import threading

import pytest
import shardbus
from cluster import Cluster
from daemons import PATIENCE, ctl_json
from postgres import Postgres
from raw_peer import HELLO, REJECT, WELCOME, RawPeer, pack
from waiting import wait_until

IDS = [f"box-{number}" for number in range(40)]
RETRY = shardbus.RetryPolicy(backoff_max=0.1)


def box_type(**options):
    @shardbus.host("box", shards=2, **options)
    class Box:
        started, rang = set(), set()

        def __init__(self, context):
            self.context = context
            self.state = {"total": 0, "rung": 0, "broken": False, "data": b""}
            self.started.add(context.id)

        def add(self, amount=1):
            self.state["total"] += amount
            return self.state["total"]

        def get(self, field="total"):
            return self.state[field]

        def put(self, **fields):
            self.state.update(fields)

        def fill(self, size):
            self.state["data"] = bytes(size)

        def size(self):
            return len(self.state["data"])

        async def add_all(self, names):
            return [await self.context.entity("box", name).ask_async("add") for name in names]

        def ring_later(self, seconds, durable=False):
            set_one = self.context.set_reminder if durable else self.context.set_timer
            set_one("bell", seconds, "ring")

        def ring(self):
            self.state["rung"] += 1
            self.rang.add(self.context.id)

        def save(self):
            if self.state["broken"]:
                raise OSError("the disk is on fire")
            return self.state

        def load(self, state):
            self.state = state

    return Box


class Boxes(Cluster):
    """Nodes n1, n2, ..., each with a worker. `bus` is a client that routes to the owners."""

    def __init__(self, size, *flags, **options):
        super().__init__("--builtin-types", "false", *flags, fixed=True)
        self.type = box_type(**options)
        for number in range(1, size + 1):
            self.define(f"n{number}")

    def __enter__(self):
        with contextlib.ExitStack() as failure:
            failure.callback(self.close)
            for node in self.start():
                self.worker(node, [self.type])
            self.wait_settled()
            self.bus = self.enter_context(
                shardbus.connect(self.address, timeout=PATIENCE, route="owners"))
            failure.pop_all()
        return self

    def restart(self):
        for node in self:
            node.kill()
        self.close()
        self.type.started.clear()
        self.__enter__()

    def refusal(self, *arguments):
        done = self.ctl(*arguments)
        assert done.returncode != 0, done.stdout
        return done.returncode, done.stderr

    def box(self, name, method, payload=None, **options):
        return self.bus.entity("box", name).ask(method, payload, PATIENCE, **options)

    def all(self, method, payload=None, **options):
        return [self.box(name, method, payload, **options) for name in IDS]

    def shards(self):
        return [self.bus.entity("box", name).shard_id() for name in IDS]

    def cuts(self):
        (found,) = self.coordinator().admin("partitions", {"type": "box"})["types"]
        return [(row["shard"], row["parent"], row["key"]) for row in found["shards"]]


@pytest.fixture(scope="module")
def running():
    with Boxes(2) as boxes:
        yield boxes


@pytest.fixture
def boxes(running):
    yield running
    for shard, _, _ in reversed(running.cuts()):
        running.ctl_json("merge", f"box:{shard}")
    for name in IDS:
        running.bus.entity("box", name).passivate()


@pytest.fixture(scope="module")
def postgres():
    with Postgres() as server:
        yield server


@pytest.mark.full
def test_asks_take_one_hop_after_a_split(boxes):
    def forwarded():
        before = sum(node.counter("forwarded") for node in boxes)
        boxes.all("get")
        return sum(node.counter("forwarded") for node in boxes) - before

    boxes.all("get")
    for order in (("split", "box:0"), ("split", "box:2"), ("isolate", "box", IDS[0])):
        change = boxes.ctl_json(*order)
        boxes.ctl_json("move", f"box:{change['to']}", "n2" if change["node"] == "n1" else "n1")
        assert change["to"] in boxes.shards()
        wait_until(lambda: forwarded() == 0, "no ask is forwarded")


def test_states_timers_and_operation_ids_follow_their_ids(boxes):
    before = boxes.shards()
    assert boxes.all("add", operation="once") == [1] * len(IDS)
    boxes.all("ring_later", {"seconds": 2})
    change = boxes.ctl_json("split", "box:0")
    assert (change["from"], change["to"], change["state"]) == (0, 2, "done")
    assert set(zip(before, boxes.shards())) == {(0, 0), (0, 2), (1, 1)}
    boxes.ctl_json("move", "box:2", "n2" if change["node"] == "n1" else "n1")
    assert boxes.all("add", operation="once") == [1] * len(IDS)
    assert boxes.ctl_json("merge", "box:0")["from"] == 2
    assert boxes.shards() == before
    assert boxes.all("add") == [2] * len(IDS)
    wait_until(lambda: boxes.all("get", "rung") == [1] * len(IDS), "every timer fires once")
    assert len(boxes.ctl_json("shards", "--type", "box")[0]["shards"]) == 2
    assert {"split", "merged"} <= {row["why"] for row in boxes.ctl_json("history")}


def test_an_isolated_key_is_alone_until_that_is_undone(boxes):
    before = boxes.shards()
    boxes.box(IDS[0], "fill", 8_000_000)
    assert boxes.ctl_json("isolate", "box", IDS[0])["to"] == 2
    assert boxes.shards() == [2, *before[1:]]
    assert f"key {IDS[0]}" in boxes.ctl("partitions").stdout
    assert "already isolated in box:2" in boxes.refusal("isolate", "box", IDS[0])[1]
    assert "cannot be split" in boxes.refusal("split", "box:2")[1]
    boxes.ctl_json("isolate", "box", IDS[0], "--undo")
    assert boxes.shards() == before
    assert boxes.box(IDS[0], "size") == 8_000_000


def test_a_dry_run_changes_nothing(boxes):
    boxes.all("add")
    before = boxes.ctl_json("shards", "--type", "box")
    for command in (["split", "box:1"], ["isolate", "box", IDS[0]]):
        assert "would go from" in boxes.ctl(*command, "--dry-run").stdout
    assert boxes.cuts() == []
    assert [row[:3] for row in boxes.ctl_json("shards", "--type", "box")[0]["shards"]] == [
        row[:3] for row in before[0]["shards"]]
    boxes.ctl_json("split", "box:1")
    assert boxes.ctl_json("merge", "box:1", "--dry-run")["state"] == "planned"
    assert boxes.cuts() == [(2, 1, None)]


@pytest.mark.full
def test_entities_call_each_other_across_the_changes(boxes):
    stop = threading.Event()

    def call():
        rounds = 0
        while not stop.is_set():
            rounds += 1
            assert boxes.box(IDS[0], "add_all", {"names": IDS[1:9]}) == [rounds] * 8
        return rounds

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        calls = pool.submit(call)
        try:
            for command in ("split", "merge") * 2:
                for shard in ("box:0", "box:1"):
                    boxes.ctl_json(command, shard)
        finally:
            stop.set()
        assert calls.result() > 0


def test_a_state_that_cannot_be_saved_refuses_the_split(boxes):
    boxes.all("add")
    boxes.box(IDS[0], "put", {"broken": True})
    code, text = boxes.refusal("split", f"box:{boxes.shards()[0]}")
    assert code == 5 and f"'{IDS[0]}'" in text and "the disk is on fire" in text
    assert boxes.cuts() == []
    assert boxes.all("add") == [2] * len(IDS)
    boxes.box(IDS[0], "put", {"broken": False})
    assert boxes.ctl_json("split", f"box:{boxes.shards()[0]}")["state"] == "done"


@pytest.mark.parametrize("arguments, code, text", [
    (["split", "box"], 2, "TYPE:NUMBER"),
    (["split", "box:2"], 1, "there is no shard box:2"),
    (["split", "crate:0"], 1, "crate"),
    (["merge", "box:1"], 1, "box:1 is not split"),
    (["isolate", "box", "x" * 257], 1, "257 bytes"),
    (["isolate", "box", "x", "--undo"], 1, "not isolated")])
def test_mistakes_are_named(boxes, arguments, code, text):
    found_code, found_text = boxes.refusal(*arguments)
    assert found_code == code and text in found_text, found_text


def test_numbers_that_merges_free_are_no_shards(boxes):
    boxes.ctl_json("split", "box:0")
    boxes.ctl_json("split", "box:1")
    boxes.ctl_json("move", "box:2", "n1", "--pin")
    assert "unpin it first" in boxes.refusal("merge", "box:2")[1]
    boxes.ctl_json("unpin", "box:2")
    boxes.ctl_json("merge", "box:2")
    boxes.wait_settled()
    assert "(nobody)" not in boxes.ctl("shards").stdout
    assert "there is no shard box:2" in boxes.refusal("move", "box:2", "n1")[1]
    assert [one.shard for one in boxes.bus.control().allocations("box") if one.owner] == [
        0, 1, 3]
    assert boxes.ctl_json("split", "box:0")["to"] == 2


def test_copies_of_a_key_are_pinned_where_they_are_after_a_split(boxes):
    key = shardbus.ReplicatedKey(boxes.bus.entity("box", "hot"), copies=2)
    boxes.ctl_json("isolate", "box", "hot")
    assert key.place()[0].shard == 2
    assert "box:2" in boxes.ctl("moves").stdout
    boxes.ctl_json("spread", "box", "hot", "--copies", "2", "--undo")
    assert boxes.ctl_json("moves")["pins"] == []


def test_a_worker_of_protocol_1_0_and_a_split_exclude_each_other(boxes):
    def offer(peer):
        peer.send(pack(HELLO, 0, None, {"version": [1, 0], "role": "worker", "sender": 7,
                                        "types": [["box", 2]]}))
        return peer.receive(WELCOME, REJECT)

    with RawPeer(boxes.address) as old:
        assert offer(old)[0] == WELCOME
        assert "lacks the lifecycle feature; upgrade it" in boxes.refusal("split", "box:0")[1]
    wait_until(lambda: boxes.ctl("split", "box:0").returncode == 0, "a split")
    with RawPeer(boxes.address) as old:
        answer = offer(old)
        assert answer[0] == REJECT and "are split" in str(answer), answer


@pytest.mark.full
def test_a_node_that_joins_later_takes_split_shards():
    with Boxes(2) as boxes:
        boxes.all("add")
        for shard in (0, 1, 2):
            boxes.ctl_json("split", f"box:{shard}")
        for member in boxes:
            assert member.stop() == 0
            member.start()
            boxes.wait_settled()
            wait_until(lambda member=member: member.admin("status")["shards_owned"] > 1,
                       "it has its share")
        assert len(boxes.cuts()) == 3
        assert boxes.all("add", retry=RETRY) == [2] * len(IDS)


@pytest.mark.parametrize("store", ["sqlite", pytest.param("postgresql", marks=pytest.mark.full)])
def test_the_map_and_all_data_survive_a_crash_of_the_cluster(store, request, tmp_path):
    url = (request.getfixturevalue("postgres").new_database() if store == "postgresql"
           else f"sqlite:{tmp_path}/boxes.db")
    flags = ["--store", url, "--lease-time", "2s"]
    with Boxes(2 if store == "postgresql" else 1, *flags, persistence="state") as boxes:
        assert boxes.all("add", operation="once") == [1] * len(IDS)
        boxes.all("ring_later", {"seconds": 4, "durable": True})
        for command in (["split", "box:0"], ["split", "box:2"], ["isolate", "box", IDS[0]],
                        ["split", "box:1"], ["merge", "box:3"]):
            boxes.ctl_json(*command)
        cuts, shards = boxes.cuts(), boxes.shards()
        boxes.restart()
        # On a slow machine, some reminders fire before the crash.
        wait_until(lambda: boxes.type.started | boxes.type.rang == set(IDS),
                   "reminders wake every entity")
        assert (boxes.cuts(), boxes.shards()) == (cuts, shards)
        assert boxes.all("add", operation="once", retry=RETRY) == [1] * len(IDS)
        wait_until(lambda: boxes.all("get", "rung") == [1] * len(IDS), "each fires once")
        assert boxes.ctl_json("merge", "box:0")["state"] == "done"
        assert boxes.all("add") == [2] * len(IDS)


@pytest.mark.full
def test_split_shards_follow_their_root_to_another_database(postgres, tmp_path, monkeypatch):
    passwords = tmp_path / "pgpass"
    passwords.touch(0o600)
    passwords.write_text(f"*:{postgres.port}:*:*:{postgres.password}\n")
    monkeypatch.setenv("PGPASSFILE", str(passwords))
    second = postgres.new_database().replace(f":{postgres.password}@", "@")
    store = ["--store", postgres.new_database()]
    with Boxes(2, *store, "--lease-time", "2s", persistence="state") as boxes:
        boxes.all("add")
        boxes.ctl_json("split", "box:0")
        ctl_json("store", "add", "second", second, *store)
        ctl_json("store", "move", "box", "--to", "second", "--shards", "0", *store)
        assert boxes.all("add") == [2] * len(IDS)
        boxes.ctl_json("split", "box:2")
        boxes.ctl_json("split", "box:1")
        assert boxes.all("add") == [3] * len(IDS)
        cuts = boxes.cuts()
        boxes.restart()
        assert boxes.all("add", retry=RETRY) == [4] * len(IDS)
        assert boxes.cuts() == cuts
        ctl_json("store", "move", "box", "--rollback", *store)
        boxes.ctl_json("merge", "box:3")
        assert boxes.all("add") == [5] * len(IDS)


@pytest.mark.full
def test_remembered_entities_restart_under_the_stored_map(tmp_path):
    with Boxes(1, "--store", f"sqlite:{tmp_path}/ids.db", "--remember-mode", "strict",
               remember=True) as boxes:
        boxes.all("add")
        boxes.ctl_json("split", "box:0")
        boxes.ctl_json("isolate", "box", IDS[1])
        boxes.bus.entity("box", IDS[2]).passivate()
        boxes.ctl_json("split", "box:1")
        cuts = boxes.cuts()
        boxes.restart()
        wait_until(lambda: len(boxes.type.started) == len(IDS) - 1, "they restart")
        assert boxes.cuts() == cuts


@pytest.mark.full
def test_a_store_that_is_down_refuses_the_split():
    with Postgres() as server, Boxes(1, "--store", server.url) as boxes:
        boxes.all("add")
        server.stop()
        assert "the store has not taken the map" in boxes.refusal("split", "box:0")[1]
        assert boxes.all("add") == [2] * len(IDS)
        server.start()
        wait_until(lambda: boxes.ctl("split", "box:0").returncode == 0, "a split")
        assert boxes.all("add") == [3] * len(IDS)


@pytest.mark.full
def test_no_change_hides_a_map_that_only_the_store_has(postgres):
    url = postgres.new_database()
    with Boxes(1, "--store", url, "--lease-time", "10m", persistence="state") as boxes:
        boxes.ctl_json("split", "box:0")
        boxes.all("add")
        # As if an owner that was cut off had stored it. The long lease keeps it from being noticed.
        postgres.sql("UPDATE shardbus.partitions SET version = 2", url)
        assert "the store has a newer map" in boxes.refusal("split", "box:1")[1]
        assert boxes.cuts() == [(2, 0, None)]
        assert boxes.all("add") == [2] * len(IDS)


def test_a_map_that_the_database_has_lost_is_stored_again(postgres):
    url = postgres.new_database()
    with Boxes(2, "--store", url, "--lease-time", "2s", persistence="state") as boxes:
        boxes.all("add")
        for shard in ("box:0", "box:2", "box:1"):
            boxes.ctl_json("split", shard)
        cuts = boxes.cuts()
        # As after a failover, which also ends every lease.
        postgres.sql("DELETE FROM shardbus.partitions; "
                     "UPDATE shardbus.leases SET epoch = epoch + 1, owner = 0, expires_ms = 0", url)
        assert boxes.all("add", retry=RETRY) == [2] * len(IDS)
        boxes.restart()
        assert boxes.cuts() == cuts
        assert boxes.all("add", retry=RETRY) == [3] * len(IDS)


@pytest.mark.full
def test_a_leave_during_a_slow_write_of_the_map_loses_no_tell(postgres):
    url = postgres.new_database()
    with Boxes(2, "--store", url, persistence="state") as boxes:
        boxes.all("add")
        postgres.sql("""
            CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$
            BEGIN PERFORM pg_sleep(2); RETURN NEW; END $$;
            CREATE TRIGGER slow AFTER INSERT ON shardbus.partitions
            FOR EACH ROW EXECUTE FUNCTION slow()""", url)
        leader = boxes.coordinator().name
        leaves, stays = sorted(boxes, key=lambda one: one.name != leader)
        boxes.ctl_json("move", "box:0", stays.name, "--pin")
        boxes.bus.entity("$node", leader).ask(
            "repartition", {"order": "split", "type": "box", "shard": 0})
        wait_until(lambda: postgres.sql(
            "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the map is written")
        with shardbus.connect(stays.address, timeout=PATIENCE) as client:
            for name in IDS:
                client.entity("box", name).tell("add")
            client.flush()
            assert leaves.stop() == 0
            assert [client.entity("box", name).ask("get", retry=RETRY) for name in IDS] == [
                2] * len(IDS)
        assert ctl_json("partitions", node=stays.address)["types"][0]["shards"][0]["shard"] == 2


def test_a_freed_shard_number_does_not_hold_up_wait(boxes):
    boxes.ctl_json("split", "box:0")
    boxes.ctl_json("split", "box:1")
    boxes.ctl_json("merge", "box:0")
    assert boxes.ctl_json("shards", "--type", "box")[0]["shards"][2][-1] == "unused"
    assert boxes.ctl("wait", "--type", "box").returncode == 0
