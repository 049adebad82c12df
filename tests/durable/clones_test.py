"""A clone of a cluster's databases cannot change the originals, and can be made independent."""

import contextlib
import subprocess

import pytest
from cluster import PATIENT, Cluster
from counter_load import ids
from daemons import ctl, ctl_json
from nodes import LEASE, SHORT_LEASE
from postgres import program
from several import Several, contents, sql, without_password
from stored import Database

LOW, HIGH = ids(1, low=True)[0], ids(1, low=False)[0]
FOREIGN = "belongs to another first database"


def dump_of(database):
    copy = Database(database.server)
    sql(copy, subprocess.check_output([program("pg_dump"), database.url], text=True))
    return copy


@contextlib.contextmanager
def node_on(database):
    with Cluster("--store", database.url, "--builtin-persistence", "events", *PATIENT) as cluster:
        yield cluster.add("staging")


def add(node, name):
    return node.ask("counter", name, "add", {"amount": 1})


@pytest.fixture
def production(request, start, several):
    """Its last move has left a copy of the high shards in the second database."""
    node = start(1, "--lease-time", f"{getattr(request, 'param', LEASE)}s").first
    assert (node.add(LOW), node.add(HIGH)) == (1, 1)
    several.add()
    for step in (("--to", "second"), ("--drop-source",), ("--to", "first", "--shards", "128-255")):
        several.store("move", "counter", *step)
    return node


def detach_arguments(second):
    return "detach", "--lease-time", f"{LEASE}s", "--database", f"second={without_password(second)}"


def test_a_clone_is_refused_until_it_is_detached(production, several, tmp_path):
    staging = Several(dump_of(several.first), dump_of(several.second))
    before = contents(several.second)
    assert FOREIGN in staging.refusal("move", "counter", "--drop-source")
    with node_on(staging.first) as node:
        node.daemon.wait_for_log(FOREIGN)
        assert node.client.entity("counter", LOW).ask_future("add", {"amount": 1}, 1).exception()
    assert "--database second=URL" in staging.refusal("detach")
    assert "is an original" in staging.refusal(*detach_arguments(several.second))
    assert "is an original" in several.refusal(*detach_arguments(staging.second))
    assert FOREIGN in staging.refusal("backup", tmp_path / "mixed.sbb")
    identity = staging.store(*detach_arguments(staging.second))["identity"]
    assert [[identity]] != sql(several.first, "SELECT identity FROM shardbus.meta")
    with node_on(staging.first) as node:
        assert [add(node, name) for name in (LOW, LOW, HIGH)] == [2, 3, 2]
    staging.store("move", "counter", "--drop-source")
    assert contents(several.second) == before
    assert (production.add(LOW), production.add(HIGH)) == (2, 2)


@pytest.mark.parametrize("paired", [True, pytest.param(False, marks=pytest.mark.full)])
def test_a_complete_copy_takes_over_only_from_a_retired_original(production, several, paired):
    assert production.stop() == 0
    for database in () if paired else (several.first, several.second):  # as older releases left it
        sql(database, "DELETE FROM shardbus.pairings")
    moved = Several(dump_of(several.first), several.second)
    assert "still in service" in moved.refusal("move", "counter", "--drop-source")
    assert FOREIGN in moved.refusal("add", "second", without_password(several.second))
    several.first.set_read_only(True)
    try:
        moved.store("move", "counter", "--drop-source")
    finally:
        several.first.set_read_only(False)
    with node_on(moved.first) as node:
        assert add(node, LOW) == 2
    assert FOREIGN in several.refusal("move", "counter", "--rollback")


@contextlib.contextmanager
def out_of_reach(database):
    """Its nodes keep their connections."""
    allow = f"ALTER DATABASE {database.url.rpartition('/')[2]} ALLOW_CONNECTIONS "
    database.server.sql(allow + "false")
    try:
        yield
    finally:
        database.server.sql(allow + "true")


@pytest.mark.full
def test_an_older_copy_of_an_unreachable_original_needs_an_acceptance(production, several):
    older = Several(dump_of(several.first), several.second)
    with out_of_reach(several.first):
        assert "nodes are using it" in older.refusal("move", "counter", "--drop-source")
        production.kill()
        assert "store accept" in older.refusal("move", "counter", "--drop-source")
        older.store("accept")
        older.store("move", "counter", "--drop-source")


@pytest.mark.full
@pytest.mark.parametrize("production", [LEASE, 40], indirect=True)  # the lease time in seconds
def test_without_marks_the_leases_of_running_nodes_reveal_a_clone(production, several):
    for database in (several.first, several.second):
        sql(database, "DROP TABLE shardbus.pairings")
    clone = Several(dump_of(several.first), several.second)
    with out_of_reach(several.first):
        assert "renew no lease" in clone.refusal("move", "counter", "--drop-source")
    several.store("move", "counter", "--drop-source")
    assert production.add(LOW) == 2


@pytest.mark.full
def test_a_first_database_that_has_moved_is_not_taken_for_lost(production, several, tmp_path):
    assert production.stop() == 0
    moved = Several(dump_of(several.first), several.second)
    several.first.clear()
    moved.store("move", "counter", "--drop-source")
    moved.store("backup", tmp_path / "all.sbb")
    assert "is not lost" in several.refusal("restore", tmp_path / "all.sbb", "--database", "first")


def test_a_single_database_is_detached_unless_it_is_in_use(start, database):
    start(1, *SHORT_LEASE).first.add(LOW)
    copy = dump_of(database)
    assert "are writing" in ctl("store", "detach", "--store", database.url).stderr
    ctl_json("store", "detach", "--store", copy.url, *SHORT_LEASE)
    with node_on(copy) as node:
        assert add(node, LOW) == 2
