"""Whether a subscription that has not reached its sources still trusts the floor of epochs.

tests/compat/subscriptions_rollback_test.py repeats this with the real tool of 0.3.0."""

import contextlib
import pathlib

import msgpack
import pytest
import shardbus
from archives import archive, await_kept, await_row, kept, operate
from cluster import PATIENT, Cluster
from daemons import ctl_json
from postgres import Postgres
from rooms import Brief, post

FIXTURE = pathlib.Path(__file__).with_name("fixtures") / "custody-1.sbb"
SOURCES = 40
TRUSTED, DOUBTED = [], SOURCES * ["(expired 2)"]
Late = archive("late", "brief", after="now", to="all", on_notice="note")


@contextlib.contextmanager
def running(url, *hosted):
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, list(hosted)):
            yield node
        assert node.stop() == 0


def write_trimmed_sources(url, count=SOURCES):
    with running(url, Brief) as node:
        for name in range(count):
            post(node.client.entity("brief", str(name)), 1, 2)


def subscribe(url):
    with running(url, Late) as node:
        await_row(node, "late", state="no_source")


def notices(url):
    with running(url, Brief, Late) as node:
        operate(node, "wait", "late", "brief")
        found = kept(node, "late", "all")
        assert node.log().count("subscription.start_unknown") == (1 if found else 0)
        return found


def back_up_a_custody(folder):
    """The fixture was written by this."""
    url = f"sqlite:{folder}/db"
    write_trimmed_sources(url)
    subscribe(url)
    ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    return f"{folder}/new.sbb"


class Databases:
    def __init__(self, postgres):
        self.postgres = postgres
        self.first, self.second = postgres.new_database(), postgres.new_database()
        write_trimmed_sources(self.first)
        self.order("add", "second", self.without_password(self.second))

    def without_password(self, url):
        return url.replace(f":{self.postgres.password}", "")

    def order(self, *words):
        ctl_json("store", *words, "--store", self.first)

    def change_directory_as_older_tool(self, **changes):
        ((content,),) = self.postgres.sql("SELECT encode(content, 'hex') FROM shardbus.directory",
                                          self.first)
        directory = msgpack.unpackb(bytes.fromhex(content), strict_map_key=False) | changes
        del directory["older_tool_version"]
        self.postgres.sql("UPDATE shardbus.directory SET version = version + 1, content = "
                          f"decode('{msgpack.packb(directory).hex()}', 'hex')", self.first)

    def clone(self, url):
        self.postgres.sql(f"CREATE DATABASE {(name := url.rpartition('/')[2])}_2 TEMPLATE {name}")
        return url + "_2"

    def take(self, step, folder):
        if step == "detach":
            self.first, second = self.clone(self.first), self.clone(self.second)
            self.order("detach", "--lease-time", "1s", "--database",
                       f"second={self.without_password(second)}")
        elif step == "restore":
            self.order("backup", f"{folder}/all.sbb")
            self.first = self.postgres.new_database()
            self.order("restore", f"{folder}/all.sbb")
        elif step == "restore first":
            self.order("backup", f"{folder}/all.sbb")
            self.postgres.drop_schema(self.first)
            self.order("restore", f"{folder}/all.sbb", "--database", "first")


@pytest.fixture(name="databases")
def fixture_databases(postgres, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    return Databases(postgres)


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_a_restore_keeps_it(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    ctl_json("store", "restore", back_up_a_custody(tmp_path) if fresh else str(FIXTURE),
             "--store", url)
    assert notices(url) == TRUSTED


def test_a_restore_that_only_copies_the_receipt_ends_it(postgres):
    url = postgres.new_database()
    ctl_json("store", "restore", str(FIXTURE), "--store", url)
    postgres.sql("UPDATE shardbus.meta SET identity = repeat('0', 32)", url)
    assert notices(url) == DOUBTED


def test_each_of_many_sources_reports_it(postgres):
    url = postgres.new_database()
    write_trimmed_sources(url, 10 * SOURCES)
    subscribe(url)
    postgres.sql("UPDATE shardbus.meta SET identity = repeat('0', 32)", url)
    assert notices(url) == 10 * DOUBTED


@pytest.mark.parametrize("step", ["nothing", "restore", "restore first", "detach"])
@pytest.mark.parametrize("older_tool", ["before", "after"])
def test_only_an_older_tool_after_the_start_ends_it(databases, tmp_path, step, older_tool):
    if older_tool == "before":
        databases.change_directory_as_older_tool()
    subscribe(databases.first)
    if older_tool == "after":
        databases.change_directory_as_older_tool()
    databases.order("move", "brief", "--to", "second")
    databases.take(step, tmp_path)
    assert notices(databases.first) == (TRUSTED if older_tool == "before" else DOUBTED)


@pytest.mark.parametrize("failover", [False, True])
@pytest.mark.parametrize("missed", [False, True])
def test_a_failover_ends_it_only_if_a_database_has_missed_the_floor(databases, missed, failover):
    """That failover may have lost the record of an older tool's move to such a database."""
    if missed:
        databases.postgres.sql("ALTER TABLE shardbus.history ADD CHECK (epoch_floor = 0)",
                               databases.second)
    subscribe(databases.first)
    if failover:
        databases.order("accept", "--yes")
    assert notices(databases.first) == (DOUBTED if missed and failover else TRUSTED)


def test_a_restart_counts_as_such_a_failover_because_timelines_may_be_hidden(monkeypatch):
    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        databases = Databases(server)
        server.sql("ALTER TABLE shardbus.history ADD CHECK (epoch_floor = 0)", databases.second)
        subscribe(databases.first)
        server.stop()
        server.start()
        assert notices(databases.first) == DOUBTED


def test_a_restore_does_not_hide_such_a_failover(databases, tmp_path):
    databases.postgres.sql("ALTER TABLE shardbus.history ADD CHECK (epoch_floor = 0)",
                           databases.second)
    subscribe(databases.first)
    databases.order("accept", "--yes")
    databases.take("restore", tmp_path)
    assert notices(databases.first) == DOUBTED


def test_databases_without_the_source_get_the_floor_even_if_they_come_later(databases):
    subscribe(databases.first)
    third = databases.postgres.new_database()
    databases.order("add", "third", databases.without_password(third))
    floors = [databases.postgres.sql("SELECT epoch_floor FROM shardbus.history", url)
              for url in (databases.first, databases.second, third)]
    assert floors == 3 * [[["1"]]]


def test_a_detached_clone_keeps_it(postgres):
    url = postgres.new_database()
    write_trimmed_sources(url)
    subscribe(url)
    ctl_json("store", "detach", "--lease-time", "1s", "--store", url)
    assert notices(url) == TRUSTED


def test_a_running_node_does_without_a_directory_that_is_too_new(databases):
    with running(databases.first, Brief) as node:
        databases.postgres.sql("UPDATE shardbus.directory SET version = version + 1, content = "
                               f"decode('{msgpack.packb({'format': 99}).hex()}', 'hex')",
                               databases.first)
        with shardbus.Worker(node.address, [Late]):
            post(node.client.entity("brief", "0"), 3)
            await_kept(node, "late", "all", [3])


def test_the_target_of_an_unfinished_move_gets_the_floor(databases):
    move = {"phase": 0, "to": 1, "from": {0: 0}}
    databases.change_directory_as_older_tool(types={"brief": 4 * [0]}, moves={"brief": move})
    subscribe(databases.first)
    floors = [databases.postgres.sql("SELECT epoch_floor FROM shardbus.history", url)
              for url in (databases.first, databases.second)]
    assert floors == 2 * [[["1"]]]
