"""Lease rows that somebody has changed, and what it costs to keep leases."""

import time

import pytest
import shardbus
from daemons import PATIENCE, ctl
from members import pause
from nodes import LONG_LEASE, DurableCluster
from postgres import Postgres
from several import sql
from stored import Database
from waiting import wait_until

YEAR_9999_MS = 253_370_764_800_000
SAMPLE_SECONDS = 15  # the server logs its running transactions once in this time


@pytest.mark.parametrize("damage", [
    "DELETE FROM shardbus.leases",
    pytest.param("UPDATE shardbus.leases SET epoch = 0, expires_ms = 0", marks=pytest.mark.full)],
    ids=["deleted", "set_back"])
def test_epochs_rise_whatever_happens_to_the_lease_rows(start, database, damage):
    node = start(1, *LONG_LEASE)[1]
    node.add("c")
    sql(database, damage)
    assert node.add("c") == 2
    node.kill()
    sql(database, damage)
    assert node.start().add("c") == 3
    first, second, third = (event.epoch for event in database.events("counter"))
    assert first < second < third


@pytest.mark.parametrize("method", ["add", pytest.param("get", marks=pytest.mark.full)])
def test_the_fence_compares_the_owner(start, database, method):
    node = start(1, *LONG_LEASE)[1]
    node.add("c")
    sql(database, "UPDATE shardbus.leases SET owner = owner # 1, owner_name = 'another'")
    node.refusal("c", method)
    assert len(database.events("counter")) == 1


def clear_leases(database, *options):
    done = ctl("store", "clear-leases", "--store", database.url, *options)
    assert done.returncode == 0, done.stderr


@pytest.mark.full
@pytest.mark.parametrize("table", ["leases", "renewals"])
def test_a_command_ends_a_lease_of_the_year_9999(start, database, table):
    holder = start(1, "--cluster", "shop")[1]
    holder.add("c")
    if table == "renewals":
        wait_until(lambda: sql(database, "SELECT 1 FROM shardbus.leases WHERE expires_ms < 0"),
                   "the lease is renewed")
    holder.kill()
    wait_until(lambda: database.connections() == 0, "its last renewal has ended")
    sql(database, f"UPDATE shardbus.{table} SET expires_ms = {YEAR_9999_MS}")
    rival = start(1, "--cluster", "shop", prefix="rival")[1]
    stranger = start(1, prefix="stranger")[1]
    stranger.ask("kv", "key", "set", 1)
    read = rival.client.entity("counter", "c").ask_future(
        "get", timeout=PATIENCE, retry=shardbus.RetryPolicy(backoff_max=0.1))
    wait_until(lambda: rival.counter("lease_retries") > 0, "the lease is denied")
    clear_leases(database)  # those of the stranger's cluster
    latest = sql(database, "SELECT max(shardbus.expiry(expires_ms)) FROM shardbus.leases")
    assert latest == [[str(YEAR_9999_MS)]] and not read.done()
    clear_leases(database, "--cluster", "shop")
    assert read.result() == 1


@pytest.mark.full
def test_a_cleared_lease_that_is_renewed_stays(start, database):
    node = start(1, "--lease-time", "9s")[1]
    node.add("c")
    clear_leases(database)
    pause(6)
    assert node.add("c") == 2
    assert len({event.epoch for event in database.events("counter")}) == 1


def idle_wal_per_day(database, folder, shards):
    def position():
        return int(sql(database, "SELECT pg_current_wal_insert_lsn() - '0/0'")[0][0])

    names = {shardbus.shard_of(b"%d" % one, shards): str(one) for one in range(20 * shards)}
    with DurableCluster(1, folder, database, account_shards=shards) as cluster:
        cluster[1].read("account", list(names.values()))
        pause(6)  # the first renewals rewrite and prune the lease rows
        began, first = time.monotonic(), position()
        pause(SAMPLE_SECONDS)
        per_day = (position() - first) * 86_400 / (time.monotonic() - began)
        print(f"\nidle WAL with {shards} shards: {per_day / 1e6:,.1f} MB a day")
        assert cluster.ctl_json("store", "status")["types"][0]["leases"] == shards
    return per_day


@pytest.mark.full
def test_an_idle_node_writes_little_whatever_its_shards(tmp_path):
    # The first vacuum of a new database would outweigh a short sample.
    with Postgres({"autovacuum": "off"}) as server:
        few, many = (idle_wal_per_day(Database(server), tmp_path, shards) for shards in (16, 1024))
    assert 0 < few < 120e6 and many < min(120e6, 2 * few)
