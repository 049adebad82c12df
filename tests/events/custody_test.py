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
from rooms import Brief, post
from waiting import wait_until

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

    def change_directory_as_older_tool(self, url=None, **changes):
        url = url or self.first
        ((content,),) = self.postgres.sql("SELECT encode(content, 'hex') FROM shardbus.directory",
                                          url)
        directory = msgpack.unpackb(bytes.fromhex(content), strict_map_key=False) | changes
        directory.pop("older_tool_version", None)
        self.postgres.sql("UPDATE shardbus.directory SET version = version + 1, content = "
                          f"decode('{msgpack.packb(directory).hex()}', 'hex')", url)

    def clone(self, url):
        self.postgres.sql(f"CREATE DATABASE {(name := url.rpartition('/')[2])}_2 TEMPLATE {name}")
        return url + "_2"

    def take(self, step, folder):
        if step == "move":
            self.order("move", "brief", "--to", "second")
        elif step == "detach":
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
    databases.take("move", tmp_path)
    databases.take(step, tmp_path)
    assert notices(databases.first) == (TRUSTED if older_tool == "before" else DOUBTED)


@pytest.mark.parametrize("step", ["nothing", "move", "restore", "restore first", "detach"])
def test_a_change_that_only_a_copy_of_the_directory_shows_ends_it(databases, tmp_path, step):
    """A failover of the first database can lose all that the older tool has written there."""
    subscribe(databases.first)
    databases.change_directory_as_older_tool(databases.second)
    databases.take(step, tmp_path)
    assert notices(databases.first) == DOUBTED


@pytest.mark.parametrize("step", ["nothing", "restore", "restore first", "detach"])
def test_a_subscription_from_after_that_failover_keeps_it(databases, tmp_path, step):
    databases.change_directory_as_older_tool(databases.second)
    subscribe(databases.first)
    databases.take(step, tmp_path)
    assert notices(databases.first) == TRUSTED


@pytest.mark.parametrize("changes", [1, 2, 3])
def test_the_older_tool_cannot_repeat_the_lost_version(databases, changes):
    for _ in range(3):
        databases.change_directory_as_older_tool(databases.second)
    subscribe(databases.first)
    for _ in range(changes):
        databases.change_directory_as_older_tool()
    assert notices(databases.first) == DOUBTED


def test_a_newer_copy_does_not_hide_that_change_from_a_restore(databases, tmp_path):
    third = databases.postgres.new_database()
    databases.order("add", "third", databases.without_password(third))
    subscribe(databases.first)
    databases.order("backup", f"{tmp_path}/all.sbb")
    databases.change_directory_as_older_tool(databases.second)
    databases.postgres.sql("UPDATE shardbus.directory SET version = version + 5", third)
    databases.postgres.drop_schema(databases.first)
    databases.order("restore", f"{tmp_path}/all.sbb", "--database", "first")
    databases.order("remove", "second", "--lost")
    assert notices(databases.first) == DOUBTED


def test_a_damaged_copy_of_the_directory_stops_no_node_or_tool(databases, tmp_path):
    subscribe(databases.first)
    databases.postgres.sql(r"UPDATE shardbus.directory SET content = '\xc1'", databases.second)
    databases.order("backup", f"{tmp_path}/all.sbb")
    with running(databases.first, Brief) as node:
        wait_until(lambda: "database=second" in node.log(), "the node has opened it")
    databases.take("move", tmp_path)
    assert notices(databases.first) == TRUSTED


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
