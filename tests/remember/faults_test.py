"""Brokers whose store of remembered ids is damaged, missing or down."""

import json
import pathlib
import shutil
import subprocess
import uuid
import zlib

import pytest
import shardbus
from daemons import BIN, PATIENCE, environment, run_daemon
from durable_cluster import Cluster
from raw_peer import wait_until
from rooms import Room

FIXTURE = pathlib.Path(__file__).parent / "fixtures/v1"
NEWER = b"SBIDS\r\n\n\0\0\0\2"


@pytest.fixture
def log(tmp_path):
    shutil.copytree(FIXTURE, tmp_path / "ids")
    return tmp_path / "ids/shardbus/counter/7.log"


def test_the_fixture_of_version_1_starts_its_entities(files, log):
    with Cluster(files) as cluster:
        cluster.start().wait_active("counter", [b"alice", b"", b"\0\xff\n", b"x" * 256])


@pytest.mark.parametrize("cut", [  # store_test.cpp tries every offset
    1, pytest.param(18, marks=pytest.mark.full)])
def test_h030_a_torn_tail_costs_one_id(files, tmp_path, cut):
    ids = [b"{tag}-%02d" % number for number in range(10)]
    with Cluster([*files, "--remember-mode", "strict"]) as cluster:
        cluster.start()
        for one in ids:
            cluster.ask("counter", one, "get")
        cluster.stop()
        (path,) = tmp_path.rglob("*.log")
        path.write_bytes(path.read_bytes()[:-cut])
        cluster.start().wait_active("counter", ids[:9])
        cluster.node.wait_for_log(f"file={path} offset={16 + 9 * 19}")
        cluster.ask("counter", "{tag}-new", "get")
        cluster.restart().wait_active("counter", [*ids[:9], b"{tag}-new"])


@pytest.mark.parametrize("change, text", [
    (lambda data: data.replace(b"alice", b"alize"), "damaged at offset 16"),
    (lambda data: data.replace(b"\n", b"\r\n"), "binary copy"),
    (lambda data: NEWER + zlib.crc32(NEWER).to_bytes(4, "big") + data[16:], "format version 2")])
def test_an_unreadable_log_prevents_the_start(files, log, change, text):
    data = change(log.read_bytes())
    log.write_bytes(data)
    done = run_daemon("--listen", "tcp://127.0.0.1:0", *files)
    assert done.returncode == 8 and done.stderr.count(text) == 1 and str(log) in done.stderr
    assert log.read_bytes() == data


def test_a_remembered_type_needs_a_store():
    with Cluster([], [Room]) as cluster, pytest.raises(shardbus.ConfigMismatch, match="store"):
        cluster.start()


def starts(cluster, entity_id):
    try:
        return cluster.ask("counter", entity_id, "get") == 0
    except shardbus.StoreUnavailable:
        return False


@pytest.mark.parametrize("store, mode, policy", [
    ("file", "strict", "fail-closed"), ("file", "write-behind", "fail-open"),
    *(pytest.param(*case, marks=pytest.mark.full) for case in [
        ("file", "strict", "fail-open"), ("file", "write-behind", "fail-closed"),
        ("postgresql", "strict", "fail-closed")])], indirect=["store"])
def test_an_outage(store, mode, policy, tmp_path, request):
    database = request.getfixturevalue("database") if "--store" in store else None
    with Cluster([*store, "--remember-mode", mode, "--remember-on-failure", policy]) as cluster:
        assert starts(cluster.start(), "{a}old")
        cluster.wait_remembered()
        if database:
            database.kill()
        else:
            (tmp_path / "ids").rename(tmp_path / "away")
        assert starts(cluster, "{a}first") == (policy == "fail-open" or mode == "write-behind")
        cluster.node.wait_for_log("remember.failed")
        if policy == "fail-closed":  # the logged failure may have been that of a read
            wait_until(lambda: not starts(cluster, uuid.uuid4().bytes), "a write has failed")
        assert starts(cluster, "{a}second") == (policy == "fail-open")
        assert starts(cluster, "{a}old") and cluster.counter("remember_failures") > 0
        running = cluster.active("counter")
        if database:
            database.start()
        else:
            (tmp_path / "away").rename(tmp_path / "ids")
        cluster.node.wait_for_log("remember.recovered")
        wait_until(lambda: starts(cluster, "{a}new"), "new entities start")
        cluster.wait_remembered()
        cluster.restart().wait_active("counter", [*running, b"{a}new"])


@pytest.mark.full
def test_fail_open_outlasts_its_queue(files, tmp_path):
    ids = [b"%d" % number for number in range(30)]
    with Cluster([*files, "--remember-queue", "4"]) as cluster:
        cluster.start()
        (tmp_path / "ids").rename(tmp_path / "away")
        assert all(starts(cluster, one) for one in ids)
        (tmp_path / "away").rename(tmp_path / "ids")
        cluster.node.wait_for_log("remember.recovered")
        cluster.wait_remembered()
        cluster.restart().wait_active("counter", ids)


@pytest.mark.full
def test_ids_that_could_not_be_read_return_later(files, tmp_path):
    with Cluster([*files, "--remember-mode", "strict"], [Room]) as cluster:
        cluster.start().ask("room", "r", "since")
        cluster.classes = []
        cluster.restart().classes = [Room]
        (tmp_path / "ids").rename(tmp_path / "away")
        cluster.add_worker()
        cluster.node.wait_for_log("remember.failed")
        (tmp_path / "away").rename(tmp_path / "ids")
        cluster.wait_active("room", [b"r"])


def test_fail_closed_refuses_the_first_message_if_ids_cannot_be_read(files, tmp_path):
    with Cluster([*files, "--remember-on-failure", "fail-closed"]) as cluster:
        cluster.start().classes = [Room]
        (tmp_path / "ids").rename(tmp_path / "away")
        cluster.add_worker()
        with pytest.raises(shardbus.StoreUnavailable, match="cannot be read"):
            cluster.ask("room", "r", "since")


@pytest.mark.full
@pytest.mark.parametrize("mode, policy", [
    ("write-behind", "fail-closed"), ("strict", "fail-closed"), ("write-behind", "fail-open")])
def test_ids_that_can_be_written_but_not_read(database, mode, policy):
    url = database.new_database()
    flags = ["--store", url, "--remember-mode", mode, "--remember-on-failure", policy]
    with Cluster(flags) as cluster:
        cluster.start().classes = [Room]
        database.sql("ALTER FUNCTION shardbus.list_remembered RENAME TO hidden", url)
        cluster.add_worker()

        def refusal():
            try:
                cluster.ask("room", "r", "since")
            except shardbus.StoreUnavailable as error:
                return str(error)
            return ""

        assert ("cannot be read" in refusal()) == (policy == "fail-closed")
        database.sql("ALTER FUNCTION shardbus.hidden RENAME TO list_remembered", url)
        wait_until(lambda: not refusal(), "the entity starts")


@pytest.mark.full
def test_an_outage_fails_the_flush_and_reaches_subscribers(files, tmp_path):
    with Cluster(files) as cluster:
        control = cluster.start().bus.control()
        assert starts(cluster, "old")
        control.flush_remembered()
        subscription = control.subscribe(cluster=False, remember=True)
        with subprocess.Popen([BIN / "shardbusctl", "--node", cluster.node.address, "--json",
                               "events", "--remember", "--for", f"{PATIENCE}s"],
                              stdout=subprocess.PIPE, env=environment()) as follower:
            printed = map(json.loads, follower.stdout)
            assert next(printed)["kind"] == "subscribed"
            (tmp_path / "ids").rename(tmp_path / "away")
            assert starts(cluster, "new")
            reason = next(one["reason"] for one in printed if one["kind"] == "remember.failed")
            follower.kill()
        with pytest.raises(shardbus.StoreUnavailable):
            control.flush_remembered()
        [failed] = subscription.next(PATIENCE).events
        assert (failed.kind, failed.node, failed.reason) == ("remember.failed", "n0", reason)
        assert str(tmp_path) in reason
        (tmp_path / "away").rename(tmp_path / "ids")
        assert [one.kind for one in subscription.next(PATIENCE).events] == ["remember.recovered"]
        assert starts(cluster, "last")
        control.flush_remembered("n0")
        cluster.restart().wait_active("counter", [b"old", b"new", b"last"])
