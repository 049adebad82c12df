"""Which entities return without a message."""

import signal
import time

import pytest
import shardbus
from durable_cluster import Cluster
from raw_peer import wait_until
from rooms import Room, rooms

IDS = [b"id-%d" % number for number in range(40)]
STRICT = ["--remember-mode", "strict"]
SHARED_STORES = ["file", pytest.param("postgresql", marks=pytest.mark.full)]
STORES = ("file", "sqlite", "postgresql")
CRASHES = {("file", "write-behind"), ("sqlite", "strict")}  # those of the default run


def stores(default):
    """Gives every store; all but one are left to the full run."""
    return [pytest.param(one, marks=[] if one == default else [pytest.mark.full]) for one in STORES]


def activate(cluster, type_name, ids=IDS):
    for future in [cluster.bus.entity(type_name, one).ask_future("$activate", timeout=30)
                   for one in ids]:
        assert future.result()


@pytest.mark.parametrize("store, mode", [
    pytest.param(store, mode, marks=[] if (store, mode) in CRASHES else [pytest.mark.full])
    for store in STORES for mode in ("strict", "write-behind")], indirect=["store"])
def test_a_crash_keeps_all_but_the_passivated(store, mode):
    with Cluster([*store, "--remember-mode", mode]) as cluster:
        activate(cluster.start(), "counter", [b"gone", b"back"])
        assert cluster.ask("counter", b"gone", "$passivate")
        assert cluster.ask("counter", b"back", "$passivate")
        ids = [*IDS, b"back", b"", b"\0\xff'", b"x" * 256]
        activate(cluster, "counter", ids)
        if mode == "write-behind":
            cluster.wait_remembered()
        cluster.restart().wait_active("counter", ids)
        assert cluster.ask("counter", b"gone", "$activate")


@pytest.mark.full
@pytest.mark.parametrize("store", stores("file"), indirect=True)
def test_a_node_stop_writes_its_queue_and_forgets_nothing(store):
    with Cluster([*store, "--remember-queue", "4"]) as cluster:
        activate(cluster.start(), "counter")
        cluster.restart(signal.SIGTERM).wait_active("counter", IDS)
        assert cluster.counter("remember_restarts") == len(IDS)


@pytest.mark.full
def test_failures_and_lost_workers_forget_nothing(files):
    with Cluster(files) as cluster:
        process = cluster.start().worker_process(Room)
        activate(cluster, "room", [*IDS, b"closed"])
        cluster.ask("room", "closed", "close")
        with pytest.raises(shardbus.HandlerFailed):
            cluster.ask("room", IDS[0], "fail")
        cluster.wait_active("room", IDS)
        process.kill()
        cluster.classes = [Room]
        for _ in ("after a kill", "after a stop"):
            wait_until(lambda: not cluster.active("room"), "the worker is gone")
            cluster.add_worker()
            cluster.wait_active("room", IDS)
            cluster.worker.stop()
        cluster.wait_remembered()
        cluster.restart().wait_active("room", IDS)


@pytest.mark.full
def test_entities_go_to_the_other_worker_of_their_node(files):
    with Cluster(files) as cluster:
        process = cluster.start().worker_process(Room)
        activate(cluster, "room")
        cluster.classes = [Room]
        cluster.add_worker()
        process.kill()
        wait_until(lambda: cluster.counter("remember_restarts"), "the first restart")
        cluster.wait_active("room", IDS)


@pytest.mark.parametrize("options, left", [
    pytest.param({"idle_timeout": 0.05}, 0, marks=pytest.mark.full), ({"max_active": 5}, 5)])
def test_automatic_passivation_forgets(files, options, left):
    with Cluster(files, rooms(shards=1, **options)) as cluster:
        activate(cluster.start(), "room")
        wait_until(lambda: len(cluster.active("room")) <= left, "passivation")
        kept, cluster.classes = cluster.active("room"), rooms(shards=1)
        cluster.wait_remembered()
        activate(cluster.restart(), "room", [b"new"])
        cluster.wait_active("room", [*kept, b"new"])


@pytest.mark.parametrize("store", stores("sqlite"), indirect=True)
def test_a_changed_shard_count_neither_loses_nor_revives(store):
    with Cluster([*store, *STRICT], rooms(shards=16)) as cluster:
        activate(cluster.start(), "room")
        ids = list(IDS)
        for shards in (5, 64, 16):
            cluster.classes = rooms(shards=shards)
            cluster.restart().wait_active("room", ids)
            for _ in range(5):
                assert cluster.ask("room", ids.pop(), "$passivate")
            cluster.wait_remembered()


def test_restarts_are_no_faster_than_the_rate(files):
    with Cluster([*files, *STRICT, "--remember-restart-rate", "50"], [Room]) as cluster:
        activate(cluster.start(), "room")
        cluster.stop()
        began = time.monotonic()
        cluster.start().wait_active("room", IDS)
        assert max(cluster.ask("room", one, "since") for one in IDS) - began > 0.6


@pytest.mark.parametrize("store", SHARED_STORES, indirect=True)
def test_entities_follow_their_shards(store):
    with Cluster([*store, "--leave-timeout", "50s"]) as cluster:
        activate(cluster.start(), "counter")
        cluster.start().wait()
        assert cluster.first.stop() == 0
        cluster.wait_active("counter", IDS)
        assert cluster.ask("counter", IDS[0], "$passivate")
        cluster.restart(signal.SIGTERM).wait_active("counter", IDS[1:])


@pytest.mark.full
@pytest.mark.parametrize("store", SHARED_STORES, indirect=True)
def test_h023_two_coordinators_die_in_turn(store):
    options = [*store, *STRICT, "--min-members", "3"]
    with Cluster(options) as cluster:
        cluster.fixed = True
        for node in [cluster.define(name).start(wait=False) for name in "abcd"]:
            cluster.node = node.start().daemon
        cluster.wait()
        cluster.connect()
        activate(cluster, "counter")
        for _ in range(2):
            cluster.coordinator().kill()
            cluster.node = cluster.first.daemon
            cluster.connect()
            cluster.wait_active("counter", IDS)


@pytest.mark.full
def test_h048_similar_ids_stay_apart(files, tmp_path):
    ids = [b"user:42", b"user/42", b"user_42", b"user%3A42", b"user 42", b"USER:42", b"user:42 ",
           b"../user", b".", b"~"]
    durable = ["--store", f"sqlite:{tmp_path}/db", "--builtin-persistence", "state"]
    with Cluster([*files, *STRICT, *durable]) as cluster:
        cluster.start()
        for amount, one in enumerate(ids, 1):
            assert cluster.ask("counter", one, "add", {"amount": amount}) == amount
        cluster.restart().wait_active("counter", ids)
        assert [cluster.ask("counter", one, "get") for one in ids] == list(range(1, 11))
    logs = {path for path in tmp_path.rglob("*") if path.is_file() and path.name[:2] != "db"}
    assert logs == {tmp_path / f"ids/shardbus/counter/{shardbus.shard_of(one, 256)}.log"
                    for one in ids}
