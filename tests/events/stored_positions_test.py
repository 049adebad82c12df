"""The positions of subscriptions through backups, database moves, kills and failovers."""

import asyncio
import pathlib

import pytest
import shardbus
from archives import archive, await_kept, await_row, broken, operate
from cluster import PATIENT, Cluster
from daemons import ctl_json
from postgres import Postgres
from replication import Standby
from rooms import TIMEOUT, Brief, Room, post, revisions, serving
from waiting import wait_until

FIXTURE = pathlib.Path(__file__).with_name("fixtures") / "subscriptions-1.sbb"
Copy = archive("copy", "brief", on_notice="note")
Late = archive("late", "room", after="now")
Recent = archive("recent", "brief", after="now", on_notice="note")


def back_up_a_backlog(folder):
    """The fixture was written by this."""
    url = f"sqlite:{folder}/db"
    broken.add("bad")
    with serving(url) as node, shardbus.Worker(node.address, [Copy]):
        await_row(node, "copy", state="running")
        post(node.client.entity("brief", "parked"), 1, "bad", 3)
        post(node.client.entity("brief", "erased"), 1)
        await_row(node, "copy", parked=1, sources=1)
        operate(node, "pause", "copy", "brief")
        post(node.client.entity("brief", "erased"), 2, 3)
        node.client.entity("brief", "erased").ask("close", None, TIMEOUT)
        ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    broken.clear()
    return folder / "new.sbb"


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_a_restored_backup_continues_where_it_was(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    backup = back_up_a_backlog(tmp_path) if fresh else FIXTURE
    ctl_json("store", "restore", str(backup), "--store", url)
    with serving(url) as node, shardbus.Worker(node.address, [Copy]):
        row = await_row(node, "copy", state="paused", parked=1, sources=2, events=5)
        assert 0 < row["lag_ms"] < 3_600_000, "the age of the archive is no lag"
        operate(node, "resume", "copy", "brief")
        await_kept(node, "copy", "parked", [1, "bad", 3])
        await_kept(node, "copy", "erased", [1, 2, 3, "(erased 4)"])


def back_up_a_replay(folder):
    """The fixture with an origin and a high-water mark was written by this."""
    url = f"sqlite:{folder}/db"
    with serving(url) as node:
        room = node.client.entity("room", "a")
        post(room, "unwanted")
        with shardbus.Worker(node.address, [Late]):
            operate(node, "wait", "late", "room")
            post(room, 2, "bad", 4)
            operate(node, "wait", "late", "room")
            broken.add("bad")
            operate(node, "replay", "late", "room", "--yes")
            await_row(node, "late", parked=1)
            ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    broken.clear()
    return folder / "new.sbb"


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_a_restored_backup_continues_its_replay(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    backup = back_up_a_replay(tmp_path) if fresh else FIXTURE.with_name("replay-1.sbb")
    ctl_json("store", "restore", str(backup), "--store", url)
    with serving(url) as node, shardbus.Worker(node.address, [Late]):
        await_kept(node, "late", "a", [2, "bad", 4] * 2)
        operate(node, "replay", "late", "room", "--yes")
        await_kept(node, "late", "a", [2, "bad", 4] * 3)


def back_up_idle_sources(folder):
    """The fixture with provisional origins and a confirmed subscription was written by this."""
    url = f"sqlite:{folder}/db"
    with serving(url) as node:
        for name in ("written", "untouched"):
            post(node.client.entity("brief", name), 1, 2)
        with shardbus.Worker(node.address, [Recent]):
            await_row(node, "recent", state="running", sources=0)
            ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    return folder / "new.sbb"


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_a_restored_backup_knows_where_its_idle_sources_begin(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    backup = back_up_idle_sources(tmp_path) if fresh else FIXTURE.with_name("origins-1.sbb")
    ctl_json("store", "restore", str(backup), "--store", url)
    with serving(url) as node:
        with shardbus.Worker(node.address, [Recent]):
            operate(node, "wait", "recent", "brief")
            await_row(node, "recent", state="running", sources=0)
        order(node, "subscriptions", "remove", "recent", "brief", "--yes")
        post(node.client.entity("brief", "written"), 3, 4)
        with shardbus.Worker(node.address, [Recent]):
            for name in ("written", "untouched"):
                post(node.client.entity("brief", name), "next")
            await_kept(node, "recent", "written", ["(expired 4)", "next"])
            await_kept(node, "recent", "untouched", ["next"])


def test_a_refused_row_parks_only_its_own_source(postgres):
    url = postgres.new_database()
    with serving(url) as node:
        postgres.sql("ALTER TABLE shardbus.entities ADD CHECK (state NOT LIKE '%unfit%')", url)
        for entity in range(60):
            post(node.client.entity("room", str(entity)), "fit" if entity % 3 else "unfit")
        node.cluster.worker(node, [archive("shared", "room", to="x")])
        await_kept(node, "shared", "x", ["fit"] * 40)
        row = await_row(node, "shared", parked=20, sources=20)
        assert all(one["error"].startswith("invalid_argument") for one in row["failures"])


def test_a_long_backlog_is_trimmed_after_its_subscription_is_removed(tmp_path):
    with serving(f"sqlite:{tmp_path}/db") as node:
        with shardbus.Worker(node.address, [Copy]):
            await_row(node, "copy", state="running")
        await_row(node, "copy", state="no_receiver")
        room = node.client.entity("brief", "a")
        post(room, *range(40_000))
        assert revisions(room, after="oldest", limit=1) == [1]
        operate(node, "remove", "copy", "brief", "--yes")
        wait_until(lambda: revisions(room, after="oldest") == [40_000], "the backlog is trimmed")


def order(cluster, *words):
    wait_until(lambda: cluster.ctl(*words, timeout=5 * TIMEOUT).returncode == 0, words, TIMEOUT)


def test_a_purge_leaves_the_cursors_in_a_copy_that_is_arriving(postgres, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    first, second = postgres.new_database(), postgres.new_database()
    with serving(first) as node, shardbus.Worker(node.address, [Copy]):
        post(node.client.entity("brief", "a"), 1)
        await_kept(node, "copy", "a", [1])
        order(node, "store", "add", "second", second.replace(f":{postgres.password}", ""),
              "--store", first)
        order(node, "store", "move", "copy", "--to", "second", "--store", first)
        postgres.sql("UPDATE shardbus.away SET arriving = true", first)  # as in a move back
        node.ctl_json("purge", "copy", "a")
        cursors = "SELECT count(*) FROM shardbus.reminders WHERE method = '$cursor'"
        assert postgres.sql(cursors, first) == [["1"]]
        post(node.client.entity("brief", "a"), 2)
        await_kept(node, "copy", "a", [2])


def with_standby(url, server, standby):
    return url.replace(f":{server.port}/", f":{server.port},127.0.0.1:{standby.port}/")


@pytest.mark.parametrize(("loser", "expected"), [
    ("copy", [1, 2]), ("room", [1, 2, "(changed 0)", 1])])
def test_one_of_two_databases_loses_commits(postgres, monkeypatch, loser, expected):
    first = postgres.new_database()
    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        second = server.new_database().replace(f":{server.password}", "")
        with Standby(server) as standby, Cluster(*PATIENT, "--store", first) as cluster:
            (node,) = cluster.start("a")
            cluster.worker(node, [Room, archive("copy", "room", on_notice="note")])
            post(node.client.entity("room", "a"), 1)
            order(cluster, "store", "add", "second", with_standby(second, server, standby),
                  "--store", first)
            order(cluster, "store", "move", loser, "--to", "second", "--store", first)
            await_kept(node, "copy", "a", [1])
            await_row(node, "copy", state="running", sources=0)
            standby.catch_up()
            standby.cut_off()
            post(node.client.entity("room", "a"), 2)
            await_row(node, "copy", state="running", sources=0)
            server.kill()
            standby.promote()
            await_kept(node, "copy", "a", expected)


@shardbus.define("tally", shards=4)
class Tally:
    """Counts the events, and those that did not come in their place."""

    state: list[int]

    def __init__(self):
        self.state = [0, 0]

    @shardbus.subscribes("brief")
    async def record(self, item):
        self.state[1] += item.event["text"] != str(self.state[0])
        self.state[0] += 1

    @shardbus.read_only
    def counts(self):
        return self.state


async def ask_all(addresses, type_name, entities, *call, **options):
    async def ask_some(bus):
        for entity in left:
            while entity not in replies:
                try:
                    replies[entity] = await bus.entity(type_name, str(entity)).ask(*call, **options)
                except shardbus.ShardbusError as error:
                    assert error.retry != "no" or error.name == "no_such_type", error
                    await asyncio.sleep(0.1)

    left, replies = iter(range(entities)), {}
    async with await shardbus.connect_async(addresses, timeout=TIMEOUT) as bus:
        await asyncio.wait_for(asyncio.gather(*(ask_some(bus) for _ in range(200))), 10 * TIMEOUT)
    return list(replies.values())


@pytest.mark.full
@pytest.mark.parametrize("entities", [200, 10_000])
def test_a_hundred_events_of_each_source_are_applied_once_and_in_order(entities, monkeypatch):
    async def write_through(fault, number):
        texts = [str(10 * number + i) for i in range(10)]
        writing = asyncio.create_task(
            ask_all(addresses, "brief", entities, "post", {"texts": texts}, operation=str(number)))
        await asyncio.wait([writing], timeout=entities / 10_000)
        await asyncio.to_thread(fault)
        await writing

    def move(name):
        order(cluster, "store", "move", name, "--to", "second", "--store", first)
        order(cluster, "store", "move", name, "--drop-source", "--store", first)

    def fail_over():
        server.kill()
        standby.promote()

    with Postgres() as server, Standby(server) as standby:
        monkeypatch.setenv("PGPASSWORD", server.password)
        standby.make_synchronous()
        first, second = (with_standby(server.new_database(), server, standby) for _ in range(2))
        with Cluster("--store", first, "--failure-timeout=20s", fixed=True) as cluster:
            a, b, c = cluster.start("a", "b", "c")
            addresses = [node.address for node in cluster]
            for node in cluster:
                cluster.worker(node, [Brief, Tally])
            order(cluster, "store", "add", "second", second.replace(f":{server.password}", ""),
                  "--store", first)
            for number, fault in enumerate([
                    lambda: order(cluster, "split", "brief:0"), a.restart, lambda: move("brief"),
                    lambda: order(cluster, "split", "tally:1"), lambda: b.restart(kill=False),
                    c.restart, fail_over, lambda: order(cluster, "isolate", "brief", "7"),
                    lambda: move("tally"), b.restart]):
                asyncio.run(write_through(fault, number))
            wait_until(lambda: a.ctl("subscriptions", "wait", "tally", "brief").returncode == 0,
                       "the subscription has caught up", 20 * TIMEOUT)
            counts = asyncio.run(ask_all(addresses, "tally", entities, "counts"))
            assert counts == [[100, 0]] * entities
