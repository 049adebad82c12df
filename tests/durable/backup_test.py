"""Backup, wipe and restore with real brokers. store/backup_test.cpp checks each kind of row."""

import collections
import contextlib
import gzip
import io
import json
import os
import resource
import signal
import sqlite3
import struct
import subprocess
import sys
import zlib

import msgpack
import pytest
import shardbus
from bank import Bank
from bank_worker import OPENING_BALANCE
from daemons import BIN, PATIENCE, SLOWER, SOURCE, Daemon, ctl, ctl_json, read_line, run_daemon
from load import Load
from nodes import worker_command, worker_environment
from postgres import program
from waiting import wait_until

FIXTURE = SOURCE / "tests/store/fixtures/backup-v1.sbb"
FAILED, USAGE = 1, 2


@contextlib.contextmanager
def broker(url):
    """Gives a client of one node with durable counters and accounts. The node ends by SIGKILL."""
    with Daemon("--store", url, "--builtin-persistence", "state") as node:
        with subprocess.Popen(worker_command(node.ready().address), stdout=subprocess.PIPE,
                              text=True, env=worker_environment()) as worker:
            try:
                assert read_line(worker.stdout, "the worker") == "ready"
                with shardbus.connect(node.address, timeout=PATIENCE) as client:
                    yield client
            finally:
                worker.kill()


def ask_all(client, type_name, method, payloads, **options):
    asks = {name: client.entity(type_name, name).ask_future(method, payload, PATIENCE, **options)
            for name, payload in payloads.items()}
    return {name: ask.result() for name, ask in asks.items()}


def store(command, archive, url=None, *flags):
    return ctl_json("store", command, archive, *(["--store", url] if url else []), *flags)


def total(result, field):
    return sum(row[field] for row in result["types"])


def plan(seconds, number, amount):
    return {"seconds": seconds, "transfer": {"number": number, "to": "payee", "amount": amount}}


def records(path):
    """Reads an archive as lib/store/README.md describes it."""
    file = io.BytesIO(path.read_bytes())
    start = file.read(12)
    assert start == b"\x89SBBAK\r\n\0\0\0\1"
    checksum = zlib.crc32(start)
    assert file.read(4) == struct.pack(">I", checksum)
    while length := file.read(4):
        block = file.read(int.from_bytes(length, "big"))
        checksum = zlib.crc32(length + block, checksum)
        assert file.read(4) == struct.pack(">I", checksum)
        yield from msgpack.Unpacker(io.BytesIO(block))


@pytest.mark.parametrize("source, target", [
    ("sqlite", "postgresql"), *(pytest.param(*case, marks=pytest.mark.full) for case in [
        ("sqlite", "sqlite"), ("postgresql", "postgresql"), ("postgresql", "sqlite")])])
def test_backup_wipe_restore(source, target, database, tmp_path):
    urls = {"sqlite": f"sqlite:{tmp_path}/store.db", "postgresql": database.url}
    archive = tmp_path / "archive"
    adds = {f"zähler {number}": {"amount": number} for number in range(1, 301)}
    counts = {name: add["amount"] for name, add in adds.items()}
    plans = {f"payer{number}": plan(3600, number, 1) for number in range(30)}

    def reminders():
        return {tuple(map(repr, row)) for row in records(archive) if row[0] == 8}

    with broker(urls[source]) as client:
        assert ask_all(client, "counter", "add", adds, operation="first") == counts
        ask_all(client, "account", "schedule", plans)
        ask_all(client, "account", "schedule", {"prompt": plan(1, 0, 7)})
        taken = store("backup", archive, urls[source])
        ask_all(client, "counter", "add", adds, operation="after the backup")
    assert total(taken, "operations") >= len(adds)
    assert store("verify", archive) == taken

    database.clear()
    for file in tmp_path.glob("store.db*"):
        file.unlink()
    assert store("restore", archive, urls[target]) == taken
    with broker(urls[target]) as client:
        assert ask_all(client, "counter", "get", dict.fromkeys(adds)) == counts
        assert ask_all(client, "counter", "add", adds, operation="first") == counts
        assert ask_all(client, "counter", "add", adds, operation="after the backup") == {
            name: 2 * count for name, count in counts.items()}
        wait_until(lambda: client.entity("account", "payee").ask("get") == OPENING_BALANCE + 7,
                   "the reminder's transfer")
    before = {row for row in reminders() if "payer" in row[2]}
    archive.unlink()
    store("backup", archive, urls[target])
    assert reminders() == before and len(before) == len(plans)
    [reminder] = ctl_json("state", "account", "payer3", "--store", urls[target])["reminders"]
    assert reminder["payload"] == plans["payer3"]["transfer"]


@pytest.mark.full
def test_a_backup_under_load_loses_no_money_in_transit(start, database, tmp_path):
    cluster = start(2, account_shards=16)
    bank = Bank(50)
    with Load(cluster, bank.transfer, senders=32) as load:
        load.advance(300)
        store("backup", tmp_path / "archive", database.url)
        load.advance(100)
    bank.audit(cluster)
    url = f"sqlite:{tmp_path}/store.db"
    restored = store("restore", tmp_path / "archive", url)
    assert total(restored, "events") > 0
    with broker(url) as client:
        wait_until(lambda: total(ctl_json("store", "status", "--store", url), "outbox") == 0,
                   "an empty outbox")
        balances = ask_all(client, "account", "get", dict.fromkeys(bank.names))
    assert sum(balances.values()) == len(balances) * OPENING_BALANCE


@pytest.mark.full
def test_a_backup_takes_each_shard_from_the_database_that_serves_it(server, database, tmp_path,
                                                                    monkeypatch):
    monkeypatch.setenv("PGPASSWORD", server.password)
    second = server.new_database().replace(f":{server.password}@", "@")
    adds = {f"c{number}": {"amount": 1} for number in range(200)}
    with broker(database.url) as client:
        ask_all(client, "counter", "add", adds, operation="before")
        ctl_json("store", "add", "second", second, "--store", database.url)
        ctl_json("store", "move", "counter", "--to", "second", "--shards", "128-255",
                 "--store", database.url)
        ask_all(client, "counter", "add", adds, operation="after")  # The old copies stay at 1.
        taken = store("backup", tmp_path / "archive", database.url)
    assert len(taken["databases"]) == 2 and total(taken, "entities") == len(adds)
    assert ctl("store", "backup", tmp_path / "part", "--store", second).returncode != 0
    url = f"sqlite:{tmp_path}/store.db"
    store("restore", tmp_path / "archive", url)
    with broker(url) as client:
        assert ask_all(client, "counter", "add", adds, operation="before") == dict.fromkeys(adds, 1)
        assert ask_all(client, "counter", "add", adds, operation="after") == dict.fromkeys(adds, 2)
        assert ask_all(client, "counter", "get", dict.fromkeys(adds)) == dict.fromkeys(adds, 2)


@contextlib.contextmanager
def stalled(database, table, *arguments):
    """Gives a shardbusctl that has come as far as this table."""
    with subprocess.Popen([program("psql"), "-XqAt", database.url], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as psql:
        print(f"BEGIN; LOCK shardbus.{table}; SELECT 1;", file=psql.stdin, flush=True)
        read_line(psql.stdout, "psql")
        tool = subprocess.Popen([BIN / "shardbusctl", "--timeout", "60s", "store", *arguments,
                                 "--store", database.url])
        try:
            wait_until(lambda: database.server.sql("SELECT 1 FROM pg_locks WHERE NOT granted"),
                       "shardbusctl to wait for the lock")
            yield tool
        except BaseException:
            tool.kill()
            raise
    tool.wait(PATIENCE)


@pytest.mark.full
def test_a_killed_restore_keeps_nodes_out_until_it_is_repeated(database):
    store("restore", FIXTURE, database.url, "--cluster", "neighbour")
    with stalled(database, "reminders", "restore", FIXTURE) as tool:
        tool.kill()
    refused = run_daemon("--listen", "tcp://127.0.0.1:0", "--store", database.url)
    assert refused.returncode != 0 and "has not finished" in refused.stderr
    store("restore", FIXTURE, database.url)
    assert ctl_json("state", "counter", "bob", "--store", database.url)["state"] == 1000


@pytest.mark.full
@pytest.mark.parametrize("how, left", [(signal.SIGTERM, 0), (signal.SIGKILL, 1)])
def test_an_interrupted_backup_does_not_pass_for_one(how, left, database, tmp_path):
    store("restore", FIXTURE, database.url)
    with stalled(database, "reminders", "backup", tmp_path / "archive") as tool:
        tool.send_signal(how)
    assert tool.returncode != 0 and not (tmp_path / "archive").exists()
    codes = [ctl("store", "verify", file).returncode for file in tmp_path.iterdir()]
    assert codes == [FAILED] * left


def test_mistakes_name_their_remedy(database, tmp_path):
    def error(code, *arguments, **run):
        done = ctl("store", *arguments, cwd=tmp_path, **run)
        assert (done.returncode, done.stdout) == (code, ""), done.stderr
        assert database.server.password not in done.stderr
        return done.stderr

    def full_disk():
        resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100))

    url = database.url
    assert "no shardbus schema" in error(FAILED, "backup", "a", "--store", url)
    store("restore", FIXTURE, url)
    assert "not empty" in error(FAILED, "restore", FIXTURE, "--store", url)
    assert "--cluster" in error(FAILED, "backup", "a", "--store", url, "--cluster", "typo")
    assert "--store" in error(USAGE, "backup", url, "--store", url)
    assert "sqlite:PATH" in error(USAGE, "backup", "a", "--store", "memory")
    assert "free some space" in error(FAILED, "backup", "a", "--store", url, preexec_fn=full_disk)
    assert "no/a" in error(FAILED, "backup", "no/a", "--store", url)
    assert not os.listdir(tmp_path)
    store("backup", tmp_path / "a", url)
    assert database.server.password.encode() not in (tmp_path / "a").read_bytes()
    assert "new name" in error(FAILED, "backup", "a", "--store", url)
    (tmp_path / "a.gz").write_bytes(gzip.compress(FIXTURE.read_bytes()))
    assert "decompress" in error(FAILED, "verify", "a.gz")
    assert "to a file" in error(FAILED, "verify", "/dev/stdin", input="")


def test_the_inventory_is_as_documented():
    header, *rest, end = records(FIXTURE)
    assert header[:2] == [0, b"shardbus"] and end == [101]
    sums = collections.Counter()
    for row in rest:
        if 4 <= row[0] <= 10:
            sums[row[1].decode()] += zlib.crc32(msgpack.packb(row))
    listed = collections.Counter()
    for shard in store("verify", FIXTURE, None, "--shards")["shards"]:
        listed[shard["type"]] += int(shard["checksum"], 16)
    assert listed == sums
    assert "dead" in ctl("store", "verify", FIXTURE).stdout.lower()


# A child starts with its parent's peak, so a small process starts it.
PEAK = """import os, sys
_, status, usage = os.wait4(os.posix_spawn(sys.argv[1], sys.argv[1:], os.environ), 0)
print(usage.ru_maxrss // 1024, file=sys.stderr)
sys.exit(status != 0)"""


@pytest.mark.full
@pytest.mark.parametrize("entities, size", [(1_000_000, 100), (1, 200_000_000)])
def test_memory_stays_bounded(entities, size, database, tmp_path):
    first = f"sqlite:{tmp_path}/first.db"
    with broker(first) as client:
        client.entity("counter", "c").ask("add", {"amount": 1})
    with contextlib.closing(sqlite3.connect(tmp_path / "first.db")) as file:
        file.executescript(f"""
            WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {entities})
            INSERT INTO entities SELECT i + 1000, type, randomblob(16), 1, 1 FROM n, types
            WHERE name = 'counter';
            INSERT INTO states SELECT entity, 1, 0, NULL, randomblob({size}) FROM entities
            WHERE entity > 1000""")
    results = []
    for command, name, url in [("backup", "a", first), ("restore", "a", database.url),
                               ("backup", "b", database.url),
                               ("restore", "b", f"sqlite:{tmp_path}/last.db"),
                               ("backup", "c", f"sqlite:{tmp_path}/last.db")]:
        done = subprocess.run([sys.executable, "-S", "-c", PEAK, BIN / "shardbusctl", "--json",
                               "store", command, tmp_path / name, "--store", url, "--shards"],
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        print(command, url.partition(":")[0], done.stderr.strip(), "MiB")
        assert int(done.stderr) < 100 * SLOWER
        results.append(json.loads(done.stdout)["shards"])
    assert all(shards == results[0] for shards in results)
    assert sum(shard["entities"] for shard in results[0]) == entities + 1
