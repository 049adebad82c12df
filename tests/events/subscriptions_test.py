"""Subscriptions on one node with each database: delivery, failures, retention and commands."""

import concurrent.futures
import subprocess
import sys
import threading

import pytest
import shardbus
from archives import Archived, archive, await_kept, await_row, broken, kept, operate
from proxy import Gate
from rooms import TIMEOUT, Posts, post, revisions, serving
from waiting import wait_until


@pytest.fixture(name="node", scope="module")
def fixture_node(store):
    with serving(store) as node:
        yield node


@pytest.fixture(name="rooms")
def fixture_rooms(node):
    """Hosts a type of sources, and gives its entities by id."""
    def host(name, **options):
        room = shardbus.define(name, shards=4, **options)(type("Room", (Posts,), {}))
        node.cluster.worker(node, [room])
        return lambda entity: node.client.entity(name, entity)

    broken.clear()
    return host


def hosting(node, *classes):
    return shardbus.Worker(node.address, list(classes))


def test_a_late_subscriber_begins_where_it_says(node, rooms):
    room = rooms("late")
    for entity in "ab":
        post(room(entity), *range(700))
    room("b").ask("$passivate", None, TIMEOUT)
    with hosting(node, archive("all", "late"), archive("one", "late", to="x")):
        await_kept(node, "all", "b", range(700))
        with hosting(node, archive("new", "late", after="now")):
            post(room("a"), 700)
            with pytest.raises(shardbus.Rejected):
                post(room("a"), "spam")
            post(room("a"), 701)
            for name in ("all", "new", "one"):
                operate(node, "wait", name, "late")
            assert kept(node, "new", "a") == ["700", "701"] and kept(node, "new", "b") == []
        await_kept(node, "all", "a", range(702))
        assert sorted(map(int, kept(node, "one", "x"))) == sorted([*range(700), *range(702)])
    assert node.ctl_json("state", "all", "a")["reminders"] == []
    assert {one["reminders"] for one in node.ctl_json("store", "status")["types"]} == {0}


def test_a_failing_event_holds_up_only_its_source(node, rooms):
    room = rooms("faulty")
    broken.update({"a2", "reject b2"})
    with hosting(node, archive("picky", "faulty", to="x")):
        for entity in "abc":
            post(room(entity), *(f"{entity}{i}" for i in (1, 2, 3)))
        row = await_row(node, "picky", parked=2, sources=2, events=4)
        assert {(one["id"], one["revision"]) for one in row["failures"]} == {("a", 2), ("b", 2)}
        assert sorted(kept(node, "picky", "x")) == ["a1", "b1", "c1", "c2", "c3"]
        shown = node.ctl("subscriptions").stdout
        assert "cannot keep a2" in shown and "subscriptions skip picky faulty a 2" in shown
        for entity, revision, why in [("a", "3", "parked at revision 2"),
                                      ("c", "2", "faulty/c is not parked for picky")]:
            assert why in node.ctl("subscriptions", "skip", "picky", "faulty", entity,
                                   revision).stderr
        wait_until(lambda: "picky to faulty" in node.ctl("status").stdout, "status names it")
        before = kept(node, "picky", "x")
        skipped = node.ctl("subscriptions", "skip", "picky", "faulty", "a", "2")
        assert skipped.stdout == "skipping revision 2 of faulty/a for picky\n"
        await_kept(node, "picky", "x", [*before, "a3"])
        operate(node, "retry", "picky", "faulty", "b")
        broken.clear()
        await_kept(node, "picky", "x", [*before, "a3", "b2", "b3"])


def test_retention_and_erase_wait_for_an_absent_subscriber_but_a_purge_does_not(node, rooms):
    room = rooms("trimmed", snapshot_every=2, keep_events=0)
    both = archive("told", "trimmed", on_notice="note"), archive("untold", "trimmed")
    with hosting(node, *both):
        for entity in "abcd":
            post(room(entity), 0)
            for name in ("told", "untold"):
                await_kept(node, name, entity, [0])
    await_row(node, "told", state="no_receiver")
    for entity in "abcd":
        post(room(entity), 1, 2, 3)
    for entity in "bcc":
        room(entity).ask("close", None, TIMEOUT)
    post(room("c"), "reborn")
    node.ctl_json("purge", "trimmed", "d")
    assert revisions(room("d"), after="oldest") == []
    assert node.admin("stored_ids", {"type": "trimmed"})["ids"] == [b"a", b"c"]
    with hosting(node, *both):
        await_kept(node, "told", "a", range(4))
        await_kept(node, "told", "b", [*range(4), "(erased 5)"])
        await_kept(node, "untold", "c", [*range(4), "reborn"])
        await_kept(node, "told", "d", [0, "(erased 5)"])
        wait_until(lambda: revisions(room("a"), after="oldest") == [4], "the events are trimmed")
        wait_until(lambda: revisions(room("b"), after="oldest") == [], "the events are erased")


@pytest.mark.parametrize("after", [0, "oldest", "now"])
def test_a_purge_before_the_first_delivery_has_a_notice(node, rooms, after):
    source, name = f"purged_{after}", f"unaware_{after}"
    room = rooms(source)
    with hosting(node, archive(name, source, after=after, on_notice="note")):
        operate(node, "wait", name, source)
        operate(node, "pause", name, source)
        for entity in "abc":
            post(room(entity), 1, 2)
            node.ctl_json("purge", source, entity)
        for entity in "bc":
            post(room(entity), 4)
        room("c").ask("close", None, TIMEOUT)
        operate(node, "resume", name, source)
        await_kept(node, name, "a", ["(erased 3)"])
        await_kept(node, name, "b", ["(erased 3)", 4])
        await_kept(node, name, "c", ["(erased 3)", 4, "(erased 5)"])


def test_a_trimmed_start_is_no_silent_gap(node, rooms):
    room = rooms("short", snapshot_every=2, keep_events=1)
    post(room("a"), 1, 2, 3, 4)
    with hosting(node, archive("strict", "short"), archive("noting", "short", on_notice="note"),
                 archive("easy", "short", after="oldest")):
        await_kept(node, "noting", "a", ["(expired 3)", 4])
        await_kept(node, "easy", "a", [4])
        (failure,) = await_row(node, "strict", parked=1)["failures"]
        assert "history_expired" in failure["error"] and kept(node, "strict", "a") == []
        # A skip that was meant for one event must not accept a loss of many at its revision.
        words = ("strict", "short", "a", str(failure["revision"]))
        refused = node.ctl("subscriptions", "skip", *words)
        assert refused.returncode == 1 and "the notice `expired`" in refused.stderr
        assert f"skip --notice expired {' '.join(words)}" in node.ctl("subscriptions").stdout
        operate(node, "skip", "--notice", "expired", *words)
        await_kept(node, "strict", "a", [4])


def test_many_trimmed_sources_are_counted_and_go_on_after_oldest(node, rooms):
    room = rooms("pruned", snapshot_every=2, keep_events=1)
    for number in range(23):
        post(room(str(number)), 1, 2, 3, 4)
    with hosting(node, archive("tardy", "pruned")):
        await_row(node, "tardy", parked=23)
        assert "3 more sources are parked for tardy" in node.ctl("subscriptions").stdout
    with hosting(node, archive("tardy", "pruned", after="oldest")):
        for number in range(23):
            await_kept(node, "tardy", str(number), [4])


def test_an_event_that_fits_no_message_parks_its_source(node, rooms):
    room = rooms("large")
    for text, length in [("fits", 1_000_000), ("huge", 1_100_000), ("last", 0)]:
        post(room("a"), text, length=length)
    with hosting(node, archive("small", "large")):
        assert "too_large" in await_row(node, "small", parked=1)["failures"][0]["error"]
        operate(node, "skip", "small", "large", "a", 2)
        await_kept(node, "small", "a", ["fits", "last"])


def test_pause_replay_and_removal(node, rooms):
    room, names = rooms("operated")("a"), ("copy", "operated")
    copy = archive(*names, on_notice="note")
    with hosting(node, copy):
        post(room, 1)
        await_row(node, "copy", state="running", sources=0)
        operate(node, "pause", *names)
        post(room, 2, 3)
        await_row(node, "copy", state="paused", events=2)
        assert kept(node, "copy", "a") == ["1"]
        assert "--yes" in node.ctl("subscriptions", "replay", *names).stderr
        assert "declares it" in node.ctl("subscriptions", "remove", *names, "--yes").stderr
        assert "no subscription" in node.ctl("subscriptions", "pause", "copy", "other").stderr
        operate(node, "replay", *names, "--yes")
        operate(node, "resume", *names)
        await_kept(node, "copy", "a", [1, "(replayed 0)", 1, 2, 3])
    await_row(node, "copy", state="no_receiver")
    operate(node, "remove", *names, "--yes")
    assert "copy" not in node.ctl("subscriptions").stdout
    room.ask("close", None, TIMEOUT)
    with hosting(node, copy):
        await_kept(node, "copy", "a", [1, "(replayed 0)", 1, 2, 3, "(erased 4)"])


def test_releases_that_add_rename_and_roll_back_the_method(node, rooms):
    @shardbus.define("changing", shards=4)
    class Without(Archived):
        pass

    @shardbus.define("changing", shards=4)
    class Renamed(Archived):
        @shardbus.subscribes("steady")
        def on_post(self, item):
            self.keep(item)

    room = rooms("steady")
    with hosting(node, Without):
        for count, release in enumerate([archive("changing", "steady"), Renamed] * 2):
            for entity in "abcdef":
                post(room(entity), count)
            with hosting(node, release):
                for entity in "abcdef":
                    await_kept(node, "changing", entity, range(count + 1))


@pytest.mark.parametrize(("source", "why"), [("counter", "stores no events"), ("own", "own name")])
def test_an_impossible_source_refuses_the_worker(node, source, why):
    with pytest.raises(shardbus.ShardbusError, match=why), hosting(node, archive("own", source)):
        pass


def test_a_wait_for_a_misspelt_source_says_that_it_has_no_host(node):
    with hosting(node, archive("misled", "rom")):
        await_row(node, "misled", state="no_source")
        waited = node.ctl("--timeout", "2s", "subscriptions", "wait", "misled", "rom")
    assert waited.returncode != 0 and "start a host for the type rom" in waited.stderr
    await_row(node, "misled", state="no_receiver")
    operate(node, "remove", "misled", "rom", "--yes")


def test_a_wait_that_begins_before_the_subscription_covers_its_backlog(node, rooms):
    post(rooms("waited")("a"), *["slow"] * 60)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waited = pool.submit(operate, node, "wait", "patient", "waited")
        early = node.ctl("--timeout", "1500ms", "subscriptions", "wait", "patient", "waited")
        assert "it does not exist" in early.stderr
        with hosting(node, archive("patient", "waited", on_notice="note")):
            assert waited.result()["events"] == 0
            with pytest.raises(shardbus.ShardbusError, match="only its subscription calls note"):
                node.client.entity("patient", "a").ask(
                    "note", {"kind": "erased", "source": "a", "revision": 1})
            assert kept(node, "patient", "a") == ["slow"] * 60


def test_a_wait_covers_the_earlier_events_of_writers_that_never_pause(node, rooms):
    room, ids = rooms("busy"), [str(number) for number in range(1100)]  # more than a page
    with (hosting(node, archive("behind", "busy")),
          concurrent.futures.ThreadPoolExecutor(16) as pool):
        await_row(node, "behind", state="running")
        operate(node, "pause", "behind", "busy")
        list(pool.map(lambda entity: post(room(entity), 1), ids))
        post(room("last"), *["slow"] * 60)
        waited = pool.submit(operate, node, "wait", "behind", "busy")
        operate(node, "resume", "behind", "busy")
        wait_until(lambda: post(room("last"), "later") and waited.done(), "it ends", TIMEOUT)
        assert waited.result()["state"] == "running"
        assert kept(node, "behind", "last")[:60] == ["slow"] * 60
        assert list(pool.map(lambda entity: kept(node, "behind", entity), ids)) == [["1"]] * 1100


DYING_WORKER = """
import sys
sys.path[:0] = {path!r}
import archives, shardbus
with shardbus.Worker({address!r}, [archives.archive("dying", "room", to={to!r})]):
    sys.stdin.read()
"""


@pytest.mark.parametrize("to", [None, "x"])
def test_an_event_that_kills_its_workers_is_parked(to):
    def is_parked():
        if not workers or workers[-1].poll() is not None:
            assert len(workers) < 15, "the workers keep dying"
            workers.append(node.cluster.enter_context(
                subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE)))
        return any(row["state"] == "running" and row["sources"] == 1 and one["attempts"] >= 4
                   for row in node.admin("parked_sources") for one in row["failures"])

    with serving("memory") as node:
        workers, script = [], DYING_WORKER.format(path=sys.path, address=node.address, to=to)
        for entity in "abcdef":
            post(node.client.entity("room", entity), "fatal" if entity == "c" else 0, *range(1, 40))
        wait_until(is_parked, "only the culprit waits", TIMEOUT)
        operate(node, "skip", "dying", "room", "c", 1)
        await_row(node, "dying", sources=0)
        assert len(kept(node, "dying", to or "c")) == (239 if to else 39)


def test_an_event_is_not_blamed_for_broken_connections():
    started, passing, may_end = threading.Semaphore(0), threading.Event(), threading.Event()

    @shardbus.define("patient", shards=1)
    class Patient(Archived):
        @shardbus.subscribes("room")
        async def record(self, item):
            started.release()
            while not may_end.is_set():
                await self.ctx.sleep(0.02)
            self.keep(item)

    passing.set()
    with (serving("memory") as node, Gate(node.address, passing) as gate,
          shardbus.Worker(gate.address, [Patient])):
        post(node.client.entity("room", "a"), 0, 1)
        for _ in range(5):
            assert started.acquire(timeout=TIMEOUT)
            passing.clear()
            gate.cut()
            wait_until(lambda: len(node.admin("workers")["workers"]) == 1, "it is gone", TIMEOUT)
            passing.set()
        may_end.set()
        await_kept(node, "patient", "a", [0, 1])


def test_a_skip_during_a_pause_is_shown_until_it_takes_effect(node, rooms):
    room = rooms("idle")("a")
    broken.add("bad")
    post(room, 1, "bad", 3)
    with hosting(node, archive("resting", "idle")):
        await_row(node, "resting", parked=1)
        operate(node, "pause", "resting", "idle")
        assert node.ctl("subscriptions", "skip", "resting", "idle", "a", "3").returncode == 1
        operate(node, "skip", "resting", "idle", "a", 2)
        (failure,) = await_row(node, "resting", state="paused")["failures"]
        assert failure["skipped"] is True
        shown = node.ctl("subscriptions").stdout
        assert "has been given up" in shown and "subscriptions skip resting" not in shown
        operate(node, "resume", "resting", "idle")
        await_kept(node, "resting", "a", [1, 3])


def test_a_skip_that_a_waiting_replay_would_undo_is_refused(node, rooms):
    room, names = rooms("undone")("a"), ("patient_copy", "undone")
    broken.add("bad")
    post(room, 1, "bad", 3)
    with hosting(node, archive(*names)):
        await_row(node, "patient_copy", parked=1)
        operate(node, "pause", *names)
        operate(node, "replay", *names, "--yes")
        refused = node.ctl("subscriptions", "skip", *names, "a", "2")
        assert refused.returncode == 1 and "waits for a replay" in refused.stderr
        operate(node, "resume", *names)
        wait_until(lambda: node.ctl("subscriptions", "skip", *names, "a", "2").returncode == 0,
                   "it is parked again", TIMEOUT)
        await_kept(node, "patient_copy", "a", [1, 1, 3])


def test_a_source_whose_id_fits_no_argument_can_be_skipped(node, rooms):
    broken.add("bad")
    post(rooms("nameless")("a\0b"), "bad", 2)
    with hosting(node, archive("tolerant", "nameless")):
        await_row(node, "tolerant", parked=1)
        command = "subscriptions skip --hex tolerant nameless 610062 1"
        assert command in node.ctl("subscriptions").stdout
        assert node.ctl(*command.replace("610062", "61006").split()).returncode == 2
        other = node.ctl(*command.replace("610062", "61ff62").split())
        assert r"nameless/a\xffb is not parked" in other.stderr
        assert r"revision 1 of nameless/a\x00b for tolerant" in node.ctl(*command.split()).stdout
        await_kept(node, "tolerant", "a\0b", [2])


def test_the_skip_of_an_event_does_not_give_up_a_notice_at_its_revision(node, rooms):
    room = rooms("again")("a")
    broken.update({"bad", "replayed"})
    post(room, 1, "bad", 3)
    with hosting(node, archive("wary", "again", on_notice="note")):
        await_row(node, "wary", parked=1)
        refused = node.ctl("subscriptions", "skip", "wary", "again", "a", "2", "--notice=erased")
        assert refused.returncode != 0
        operate(node, "replay", "wary", "again", "--yes")
        wait_until(lambda: "cannot note replayed" in node.ctl("subscriptions").stdout,
                   "the notice fails", TIMEOUT)
        refused = node.ctl("subscriptions", "skip", "wary", "again", "a", "2")
        assert refused.returncode == 1 and "the notice `replayed`" in refused.stderr
        shown = node.ctl("subscriptions").stdout
        assert "subscriptions skip --notice replayed wary again a 2" in shown
        broken.remove("bad")
        operate(node, "skip", "--notice", "replayed", "wary", "again", "a", 2)
        await_kept(node, "wary", "a", [1, 1, "bad", 3])
