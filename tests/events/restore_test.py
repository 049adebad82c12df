"""Subscriptions when one of two databases is restored from a backup."""

import json
import subprocess
import threading

import pytest
import shardbus
from archives import Archived, add_and_remove, archive, await_kept, await_row, broken, kept, operate
from cluster import PATIENT, Cluster
from daemons import ctl_json
from postgres import program
from rooms import TIMEOUT, Brief, Room, post, revisions, serving
from waiting import wait_until


class Split:
    """A node whose rooms, and perhaps their copies, are in a second database."""

    def __init__(self, cluster, postgres, first, archive_file):
        self.postgres, self.file = postgres, archive_file
        self.urls = {"first": first, "second": postgres.new_database()}
        (self.node,) = cluster.start("a")
        self.host(Room, Brief)
        self.subscribe("copy", "room", on_notice="note")
        self.order("add", "second", self.urls["second"].replace(f":{postgres.password}", ""))

    def host(self, *classes):
        self.node.cluster.worker(self.node, list(classes))

    def subscribe(self, name, source, **options):
        self.host(archive(name, source, **options))
        operate(self.node, "wait", name, source)

    def order(self, *words):
        wait_until(lambda: self.node.ctl("store", *words, "--store", self.urls["first"])
                   .returncode == 0, f"store {words} succeeds", TIMEOUT)

    def move(self, name):
        self.order("move", name, "--to", "second")
        self.order("move", name, "--drop-source")

    def back_up(self):
        operate(self.node, "wait", "copy", "room")
        ctl_json("store", "backup", self.file, "--store", self.urls["first"])

    def restore(self, name):
        self.postgres.drop_schema(self.urls[name])
        ctl_json("--timeout", f"{TIMEOUT}s", "store", "restore", self.file,
                 "--store", self.urls["first"], "--database", name)

    def dump(self, name):
        command = [program("pg_dump"), "--inserts", "--schema=shardbus", self.urls[name]]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    def load(self, name, dump):
        self.postgres.drop_schema(self.urls[name])
        subprocess.run([program("psql"), "-qv", "ON_ERROR_STOP=1", self.urls[name]], input=dump,
                       text=True, capture_output=True, check=True)


@pytest.fixture(name="split")
def fixture_split(postgres, tmp_path, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    first = postgres.new_database()
    with Cluster(*PATIENT, "--store", first) as cluster:
        yield Split(cluster, postgres, first, str(tmp_path / "all.sbb"))


def post_once(room, *texts):
    def posted():
        try:
            return room.ask("post", {"texts": list(texts)}, TIMEOUT, operation="after the restore")
        except shardbus.ShardbusError as error:
            assert error.retry != "no", error
            return None

    wait_until(posted, "the room is back", TIMEOUT)


def skip_lost(node, name, entity, applied):
    def failure():
        rows = node.ctl("--json", "subscriptions")
        return rows.returncode == 0 and next(
            (one for row in json.loads(rows.stdout)["subscriptions"] for one in row["failures"]
             if row["receiver"] == name and one["error"].startswith("history_changed")), None)

    found = wait_until(failure, f"{name} is parked at a loss", TIMEOUT)
    assert f"has applied revision {applied}," in found["error"]
    operate(node, "skip", "--notice", "changed", name, "room", entity, found["revision"])
    operate(node, "wait", name, "room")


def test_a_source_that_goes_back_to_before_its_erase_is_noticed(split):
    node, room = split.node, split.node.client.entity("room", "a")
    split.move("room")
    post(room, 1)
    split.back_up()
    post(room, 2, 3)
    room.ask("close")
    await_kept(node, "copy", "a", [1, 2, 3, "(erased 4)"])
    operate(node, "pause", "copy", "room")
    split.restore("second")
    post_once(room, *"vwxyz")
    operate(node, "resume", "copy", "room")
    await_kept(node, "copy", "a", [1, 2, 3, "(erased 4)", "(changed 0)", 1, *"vwxyz"])


def test_a_replay_works_although_the_list_has_forgotten_the_last_one(split):
    node = split.node
    split.move("room")
    split.move("copy")
    post(node.client.entity("room", "a"), 1)
    split.back_up()
    operate(node, "replay", "copy", "room", "--yes")
    await_kept(node, "copy", "a", [1, "(replayed 0)", 1])
    split.restore("first")
    wait_until(lambda: node.ctl("subscriptions", "replay", "copy", "room", "--yes").returncode == 0,
               "the list is back", TIMEOUT)
    await_kept(node, "copy", "a", [1, "(replayed 0)", 1, "(replayed 0)", 1])


def test_a_source_that_a_restore_has_removed_is_noticed(split):
    node = split.node
    split.subscribe("total", "room", to="all", on_notice="note")
    split.subscribe("strict", "room")
    split.move("room")
    post(node.client.entity("room", "old"), 1)
    await_kept(node, "total", "all", [1])
    split.back_up()
    post(node.client.entity("room", "new"), 2)
    for name in ("copy", "total", "strict"):
        operate(node, "wait", name, "room")
    split.restore("second")
    await_kept(node, "copy", "new", [2, "(changed 0)"])
    await_kept(node, "total", "all", [1, 2, "(changed 0)"])
    (failure,) = await_row(node, "strict", parked=1)["failures"]
    assert failure["id"] == "new" and failure["error"].startswith("history_changed")
    operate(node, "skip", "--notice", "changed", "strict", "room", "new", failure["revision"])
    operate(node, "wait", "strict", "room")
    operate(node, "recheck", "copy", "room")
    operate(node, "wait", "copy", "room")
    post_once(node.client.entity("room", "new"), "3")
    await_kept(node, "copy", "new", [2, "(changed 0)", 3])
    await_kept(node, "strict", "new", [2, 3])
    assert kept(node, "copy", "old") == ["1"]


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_a_receiver_that_goes_back_to_before_its_first_event_is_told_what_it_lacks(split, after):
    node = split.node
    trimmed, whole = (node.client.entity("brief", name) for name in ("trimmed", "whole"))
    for room in (trimmed, whole):
        post(room, 1, 2)
    split.subscribe("late", "brief", after=after, on_notice="note")
    assert kept(node, "late", "trimmed") == []
    split.move("late")
    split.back_up()
    post(trimmed, 3, 4, 5, 6)
    post(whole, 3)
    await_kept(node, "late", "trimmed", [3, 4, 5, 6])
    await_kept(node, "late", "whole", [3])
    wait_until(lambda: revisions(trimmed, after="oldest") == [6], "the events are trimmed")
    split.restore("second")
    await_kept(node, "late", "trimmed", ["(expired 5)", 6])
    await_kept(node, "late", "whole", [3])


@pytest.mark.parametrize("after", ["now", 0])
def test_a_receiver_that_goes_back_to_before_its_first_event_is_told_of_an_erase(split, after):
    node, room = split.node, split.node.client.entity("room", "a")
    split.subscribe("late", "room", after=after, on_notice="note")
    split.move("late")
    split.back_up()
    post(room, 1, 2)
    room.ask("close")
    post(room, 4)
    await_kept(node, "late", "a", [1, 2, "(erased 3)", 4])
    wait_until(lambda: revisions(room, after="oldest") == [4], "the events are erased")
    split.restore("second")
    await_kept(node, "late", "a", ["(erased 3)", 4])


@pytest.mark.parametrize("kind", ["backup", pytest.param("dump", marks=pytest.mark.full)])
def test_a_source_that_goes_back_to_before_its_subscription_owes_no_earlier_events(split, kind):
    node, late = split.node, archive("late", "brief", after="now", on_notice="note")
    for name in ("idle", "written"):
        post(node.client.entity("brief", name), 1, 2)
    split.move("brief")
    split.back_up()
    dump = split.dump("second")
    split.host(late)
    operate(node, "wait", "late", "brief")
    if kind == "backup":
        split.restore("second")
    else:
        assert node.stop() == 0
        split.load("second", dump)
        ctl_json("store", "accept", "--store", split.urls["second"])
        node.start()
        split.host(Brief, late)
    post_once(node.client.entity("brief", "written"), "3")
    operate(node, "wait", "late", "brief")
    assert [kept(node, "late", name) for name in ("idle", "written")] == [[], ["3"]]


def test_a_restore_hides_no_loss_from_the_time_when_a_subscription_was_removed(split):
    node, late = split.node, archive("late", "brief", after="now", on_notice="note")
    post(node.client.entity("brief", "earlier"), 1, 2)
    split.move("brief")
    add_and_remove(node, late)
    post(node.client.entity("brief", "born"), 1, 2)
    split.back_up()
    split.restore("second")
    post_once(node.client.entity("brief", "born"), "3")
    split.subscribe("late", "brief", after="now", on_notice="note")
    assert [kept(node, "late", name) for name in ("earlier", "born")] == [[], ["(expired 2)", "3"]]


def test_a_restore_while_a_subscription_is_removed_invents_no_loss(split):
    node, late = split.node, archive("late", "brief", after="now", on_notice="note")
    post(node.client.entity("brief", "a"), 1, 2)
    split.move("brief")
    split.back_up()
    add_and_remove(node, late)
    split.restore("second")
    post_once(node.client.entity("brief", "a"), "3")
    split.subscribe("late", "brief", after="now", on_notice="note")
    assert kept(node, "late", "a") == ["3"]


@pytest.mark.full
def test_a_receiver_that_returns_after_a_restore_is_told_what_it_has_missed(split):
    node, born = split.node, split.node.client.entity("brief", "born")
    first, second = (archive("late", "brief", after="now", to=to, on_notice="note") for to in "AB")
    split.move("brief")
    add_and_remove(node, first)
    add_and_remove(node, second)
    post(born, 1, 2)
    split.back_up()
    split.restore("second")
    post_once(born, "3")
    split.subscribe("late", "brief", after="now", to="A", on_notice="note")
    assert kept(node, "late", "A") == ["(expired 2)", "3"]


@pytest.mark.full
def test_a_database_that_comes_and_goes_hides_no_loss(postgres, tmp_path, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    url, late = postgres.new_database(), archive("late", "brief", after="now", on_notice="note")
    with serving(url) as node:
        add_and_remove(node, late)
    with serving(url) as node:
        post(node.client.entity("brief", "born"), 1, 2)
    with Cluster(*PATIENT, "--store", url) as cluster:
        split = Split(cluster, postgres, url, str(tmp_path / "all.sbb"))
        split.move("room")
        split.back_up()
        split.restore("second")
        post_once(split.node.client.entity("room", "a"), "the node has noticed it")
        split.subscribe("late", "brief", after="now", on_notice="note")
        assert kept(split.node, "late", "born") == ["(expired 2)"]


def test_a_receiver_that_goes_back_to_the_start_of_a_replay_notices_later_losses(split):
    node, room = split.node, split.node.client.entity("brief", "a")
    split.subscribe("late", "brief")
    split.move("late")
    post(room, 1)
    room.ask("close")
    wait_until(lambda: revisions(room, after="oldest") == [], "the events are erased")
    operate(node, "replay", "late", "brief", "--yes")
    operate(node, "wait", "late", "brief")
    split.back_up()
    post(room, 3, 4, 5, 6)
    await_kept(node, "late", "a", [1, 3, 4, 5, 6])
    wait_until(lambda: revisions(room, after="oldest") == [6], "the events are trimmed")
    split.restore("second")
    wait_until(lambda: "revisions 3 to 5 were trimmed" in node.ctl("subscriptions").stdout,
               "the source is parked", TIMEOUT)
    assert kept(node, "late", "a") == ["1"]
    assert await_row(node, "late", parked=1)["events"] == 4


def test_a_sweep_reads_few_rows_without_statistics_and_in_a_former_copy(split):
    def sql(text):
        return split.postgres.sql(text, split.urls["first"])

    node, cursors = split.node, 20_000
    post(node.client.entity("room", "a"), 1)
    await_kept(node, "copy", "a", [1])
    sql("ALTER TABLE shardbus.reminders SET (autovacuum_enabled = false)")
    sql("INSERT INTO shardbus.reminders SELECT type, ('x' || n)::bytea, name, shard, due_ms, 0,"
        f" layout, method, payload FROM shardbus.reminders, generate_series(1, {cursors}) n"
        " WHERE method = '$cursor'")
    for moves in (False, True):
        if moves:
            split.order("move", "copy", "--to", "second")
        operate(node, "recheck", "copy", "room")
        operate(node, "wait", "copy", "room")
    # A connection reports its counts when it ends.
    sql("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity"
        " WHERE datname = current_database() AND pid <> pg_backend_pid()")
    ((read,),) = sql("SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables"
                     " WHERE relname = 'reminders'")
    assert int(read) < 15 * cursors


def test_a_replay_without_notices_does_not_hide_a_later_restore_of_the_source(split):
    node, room = split.node, split.node.client.entity("room", "a")
    split.subscribe("strict", "room")
    split.move("room")
    post(room, 1)
    split.back_up()
    post(room, 2, 3)
    room.ask("close")
    wait_until(lambda: revisions(room, after="oldest") == [], "the events are erased")
    operate(node, "replay", "strict", "room", "--yes")
    operate(node, "wait", "strict", "room")
    split.restore("second")
    wait_until(lambda: "history_changed" in node.ctl("subscriptions").stdout, "it parks", TIMEOUT)
    assert kept(node, "strict", "a") == ["1", "2", "3"]


@pytest.mark.parametrize("later", ["", "wxyz"])
def test_a_replay_without_notices_does_not_hide_an_earlier_restore_of_the_source(split, later):
    node, room = split.node, split.node.client.entity("room", "a")
    split.subscribe("strict", "room")
    split.move("room")
    post(room, 1)
    split.back_up()
    post(room, 2, 3)
    await_kept(node, "strict", "a", [1, 2, 3])
    operate(node, "pause", "strict", "room")
    split.restore("second")
    post_once(room, *later)
    operate(node, "replay", "strict", "room", "--yes")
    operate(node, "resume", "strict", "room")
    skip_lost(node, "strict", "a", 3)
    assert kept(node, "strict", "a") == ["1", "2", "3", "1", *later]


@pytest.mark.parametrize("older", [["1"], []])
def test_a_restore_of_the_source_is_noticed_during_a_replay_without_notices(split, older):
    node, room = split.node, split.node.client.entity("room", "a")
    split.subscribe("strict", "room")
    split.move("room")
    post(room, *older)
    split.back_up()
    post(room, "stuck", 3)
    await_kept(node, "strict", "a", [*older, "stuck", 3])
    broken.add("stuck")
    try:
        operate(node, "replay", "strict", "room", "--yes")
        await_row(node, "strict", parked=1)
        split.restore("second")
        skip_lost(node, "strict", "a", len(older) + 2)
    finally:
        broken.clear()
    post_once(room, "new")
    await_kept(node, "strict", "a", [*older, "stuck", 3, *older, "new"])


def test_deliveries_go_on_after_a_restore_that_lowers_the_timeline(split):
    node, room = split.node, split.node.client.entity("room", "a")
    node.cluster.worker(node.cluster.add("b"), [archive("late", "room")])
    operate(node, "wait", "late", "room")
    # The database is accepted on a server whose clock is a day ahead.
    split.postgres.sql("UPDATE shardbus.history SET accepted_s = shardbus.now_ms() / 1000 + 86400",
                       split.urls["second"])
    ctl_json("store", "accept", "--store", split.urls["second"])
    split.move("room")
    post_once(room, "1")
    split.back_up()
    split.restore("second")
    operate(node, "wait", "copy", "room")
    post(room, 2)
    for name in ("copy", "late"):
        await_kept(node, name, "a", [1, 2])


@pytest.mark.parametrize("nodes", [pytest.param(1, marks=pytest.mark.full), 3])
def test_a_lost_event_is_not_applied_by_a_handler_that_outlasts_the_restore(split, nodes):
    node, began, may_end = split.node, threading.Event(), threading.Event()

    @shardbus.define("slow", shards=4)
    class Slow(Archived):
        @shardbus.subscribes("room", on_notice="note")
        def record(self, item):
            began.set()
            assert may_end.wait(3 * TIMEOUT)
            self.keep(item)

    # With three nodes, that of the receiver has no shard in the restored database.
    members = [node, *(node.cluster.add(name) for name in "bc"[:nodes - 1])]
    node.cluster.worker(members[-1], [Slow])
    operate(node, "wait", "slow", "room")
    split.move("room")
    split.back_up()
    post(node.client.entity("room", "new"), "lost")
    await_kept(node, "copy", "new", ["lost"])
    assert began.wait(TIMEOUT)
    split.restore("second")
    await_kept(node, "copy", "new", ["lost", "(changed 0)"])
    operate(node, "wait", "slow", "room")
    may_end.set()
    assert kept(node, "slow", "new") == []
    post_once(node.client.entity("room", "new"), "kept")
    await_kept(node, "slow", "new", ["kept"])


def test_a_removed_source_is_noticed_by_a_receiver_that_was_away_during_the_restore(split):
    node, away = split.node, archive("away", "room", on_notice="note")
    split.move("room")
    split.back_up()
    with shardbus.Worker(node.address, [away]):
        post(node.client.entity("room", "new"), 1)
        await_kept(node, "away", "new", [1])
    await_kept(node, "copy", "new", [1])
    split.restore("second")
    await_kept(node, "copy", "new", [1, "(changed 0)"])
    wait_until(lambda: "no node confirms some leases of away" in node.log(), "a warning", TIMEOUT)
    split.host(away)
    await_kept(node, "away", "new", [1, "(changed 0)"])


@pytest.mark.parametrize(("restored", "lowers_timeline", "expected"), [
    ("copy", False, [1]),
    ("room", False, [1, "(changed 0)"]),
    pytest.param("copy", True, [1], marks=pytest.mark.full)])
def test_a_dump_that_is_loaded_while_no_node_runs_is_noticed(split, restored, lowers_timeline,
                                                             expected):
    node, url = split.node, split.urls["second"]
    split.move(restored)
    dump = split.dump("second")
    if lowers_timeline:
        ctl_json("store", "accept", "--store", url)
    post(node.client.entity("room", "a"), 1)
    await_kept(node, "copy", "a", [1])
    await_row(node, "copy", state="running", sources=0)
    assert node.stop() == 0
    split.load("second", dump)
    node.start()
    split.host(Room, archive("copy", "room", on_notice="note"))
    operate(node, "wait", "copy", "room")
    assert kept(node, "copy", "a") == list(map(str, expected))


def test_a_restored_database_is_noticed_although_it_is_removed_before_a_node_starts(split):
    node = split.node
    split.move("copy")
    split.back_up()
    post(node.client.entity("room", "a"), 1)
    await_row(node, "copy", state="running", sources=0)
    assert node.stop() == 0
    split.restore("second")
    split.order("move", "copy", "--to", "first")
    split.order("move", "copy", "--drop-source")
    split.order("remove", "second")
    node.start()
    split.host(Room, archive("copy", "room", on_notice="note"))
    operate(node, "wait", "copy", "room")
    assert kept(node, "copy", "a") == ["1"]


def test_a_wait_knows_of_a_restore_that_concerns_only_another_node(split):
    node = split.node
    node.cluster.worker(node.cluster.add("b"), [archive("late", "room")])
    operate(node, "wait", "late", "room")
    split.move("late")
    split.back_up()
    post(node.client.entity("room", "a"), 1)
    await_row(node, "late", state="running", sources=0)
    split.restore("second")
    operate(node, "wait", "late", "room")
    cursors = split.postgres.sql("SELECT count(*) FROM shardbus.reminders", split.urls["second"])
    assert cursors == [["1"]]


def test_a_wait_includes_the_notice_of_a_removed_source(split):
    node, began, may_end = split.node, threading.Event(), threading.Event()

    @shardbus.define("slow", shards=4)
    class Slow(Archived):
        @shardbus.subscribes("room", on_notice="note_slowly")
        def record(self, item):
            self.keep(item)

        def note_slowly(self, notice: shardbus.SubscriptionNotice):
            began.set()
            assert may_end.wait(TIMEOUT)
            self.note(notice)

    split.host(Slow)
    split.move("room")
    split.back_up()
    post(node.client.entity("room", "new"), 1)
    await_kept(node, "slow", "new", [1])
    split.restore("second")
    assert began.wait(TIMEOUT)
    await_row(node, "slow", state="running")
    early = node.ctl("--timeout", "2s", "subscriptions", "wait", "slow", "room")
    may_end.set()
    assert early.returncode == 5, early.stdout + early.stderr
    operate(node, "wait", "slow", "room")
    assert kept(node, "slow", "new") == ["1", "(changed 0)"]


@pytest.mark.full
def test_each_of_many_removed_sources_is_noticed_once_although_the_sweep_is_interrupted(split):
    def ask_all(name, method, payload=None):
        for first in range(0, 20_000, 500):
            asks = [node.client.entity(name, str(number)).ask_future(method, payload, TIMEOUT)
                    for number in range(first, first + 500)]
            yield from (ask.result() for ask in asks)

    def catch_up():
        wait_until(lambda: node.ctl("subscriptions", "wait", "copy", "room").returncode == 0,
                   "the copies catch up", 5 * TIMEOUT)

    node = split.node
    split.move("room")
    split.back_up()
    assert set(ask_all("room", "post", {"texts": ["lost"]})) == {1}
    catch_up()
    split.restore("second")
    await_kept(node, "copy", "0", ["lost", "(changed 0)"])
    node.kill()
    node.start()
    split.host(Room, archive("copy", "room", on_notice="note"))
    catch_up()
    assert set(map(tuple, ask_all("copy", "texts"))) == {("lost", "(changed 0)")}
