"""What a receiver gets of a history that was trimmed or erased, and how long events wait for it."""

import contextlib
import sqlite3

import pytest
import shardbus
from archives import archive, await_kept, await_row, broken, kept, operate
from cluster import PATIENT, Cluster
from rooms import Brief, Room, post, revisions, serving
from waiting import wait_until

NOTICES = {"on_notice": "note"}

DAY_MS = 86_400_000


@pytest.fixture(name="node")
def fixture_node():
    with serving("memory") as node:
        yield node


def hosting(node, *classes):
    return shardbus.Worker(node.address, list(classes))


def test_a_replay_of_a_trimmed_source_repeats_what_is_left_and_goes_on(node):
    brief = node.client.entity("brief", "a")
    with hosting(node, archive("copy", "brief")):
        await_row(node, "copy", state="running")
        post(brief, 1, 2, 3, 4)
        await_kept(node, "copy", "a", [1, 2, 3, 4])
        wait_until(lambda: revisions(brief, after="oldest") == [4], "the rest is trimmed")
        operate(node, "replay", "copy", "brief", "--yes")
        await_kept(node, "copy", "a", [1, 2, 3, 4, 4])
        post(brief, 5)
        await_kept(node, "copy", "a", [1, 2, 3, 4, 4, 5])


@pytest.mark.parametrize("after", [0, "oldest", "now"])
def test_a_replay_tells_a_receiver_what_it_cannot_get_again(node, after):
    trimmed, purged = (node.client.entity("brief", name) for name in ("trimmed", "purged"))
    with hosting(node, archive("copy", "brief", after=after, on_notice="note")):
        await_row(node, "copy", state="running")
        post(trimmed, 1, 2, 3, 4)
        post(purged, 1)
        await_kept(node, "copy", "purged", [1])
        wait_until(lambda: revisions(trimmed, after="oldest") == [4], "the rest is trimmed")
        operate(node, "pause", "copy", "brief")
        node.ctl_json("purge", "brief", "purged")
        operate(node, "replay", "copy", "brief", "--yes")
        operate(node, "resume", "copy", "brief")
        operate(node, "wait", "copy", "brief")
        assert kept(node, "copy", "trimmed") == [*"1234", "(replayed 0)", "(expired 3)", "4"]
        assert kept(node, "copy", "purged") == ["1", "(replayed 0)", "(erased 2)"]


@pytest.mark.parametrize(("old", "new", "wanted"), [("now", 0, "123"), ("oldest", "now", "3")])
def test_a_new_after_applies_to_a_source_whose_first_event_has_failed(node, old, new, wanted):
    room = node.client.entity("room", "a")
    post(room, 1, 2)
    broken.update("123")
    try:
        with hosting(node, archive("copy", "room", after=old)):
            await_row(node, "copy", state="running")
            post(room, 3)
            await_row(node, "copy", parked=1)
            operate(node, "pause", "copy", "room")
            assert kept(node, "copy", "a") == []  # behind any retry that was on its way
    finally:
        broken.clear()
    with hosting(node, archive("copy", "room", after=new)):
        await_row(node, "copy", after=str(new))
        operate(node, "resume", "copy", "room")
        await_kept(node, "copy", "a", wanted)


@pytest.mark.parametrize("after", ["oldest", "now"])
def test_a_replay_tells_of_trimmed_events_that_an_earlier_after_had_wanted(node, after):
    brief = node.client.entity("brief", "a")
    with hosting(node, archive("copy", "brief", on_notice="note")):
        await_row(node, "copy", state="running")
        post(brief, 1, 2, 3, 4)
        wait_until(lambda: revisions(brief, after="oldest") == [4], "the rest is trimmed")
    with hosting(node, archive("copy", "brief", after=after, on_notice="note")):
        await_row(node, "copy", after=after, state="running")
        operate(node, "replay", "copy", "brief", "--yes")
        await_kept(node, "copy", "a", [1, 2, 3, 4, "(replayed 0)", "(expired 3)", 4])


@pytest.mark.parametrize(("first", "second"), [({}, NOTICES), (NOTICES, {})], ids=["come", "go"])
def test_notices_may_come_or_go_while_a_replay_is_parked(node, first, second):
    brief = node.client.entity("brief", "a")
    post(brief, 1, 2)
    try:
        with hosting(node, archive("copy", "brief", after="now", **first)):
            await_row(node, "copy", state="running")
            post(brief, 3)
            await_kept(node, "copy", "a", [3])
            broken.add("3")
            operate(node, "replay", "copy", "brief", "--yes")
            await_row(node, "copy", parked=1)
            operate(node, "pause", "copy", "brief")
    finally:
        broken.clear()
    with hosting(node, archive("copy", "brief", after="now", **second)):
        if second:
            operate(node, "replay", "copy", "brief", "--yes")
        operate(node, "resume", "copy", "brief")
        await_kept(node, "copy", "a", [3, "(replayed 0)", 3])


def test_a_replay_does_not_pass_over_events_that_were_never_delivered(node):
    brief, copy = node.client.entity("brief", "a"), archive("copy", "brief")
    with hosting(node, copy):
        await_row(node, "copy", state="running")
        post(brief, 1, 2)
        await_kept(node, "copy", "a", [1, 2])
        await_row(node, "copy", sources=0)
    await_row(node, "copy", state="no_receiver")
    operate(node, "remove", "copy", "brief", "--yes")
    post(brief, 3, 4, 5, 6)
    post(brief, 7)
    with hosting(node, copy):
        await_row(node, "copy", state="running", parked=1)
        operate(node, "replay", "copy", "brief", "--yes")
        await_row(node, "copy", state="running")
        post(node.client.entity("brief", "b"), "later")
        await_kept(node, "copy", "b", ["later"])
        operate(node, "skip", "--notice", "expired", "copy", "brief", "a", 3)
        await_kept(node, "copy", "a", [1, 2, 7])


def test_a_replay_after_a_removal_still_begins_at_the_first_declaration(node):
    recent = archive("copy", "room", after="now", on_notice="note")
    room = node.client.entity("room", "a")
    with hosting(node, recent):
        await_row(node, "copy", state="running")
        post(room, 1)
        await_kept(node, "copy", "a", [1])
    await_row(node, "copy", state="no_receiver")
    operate(node, "remove", "copy", "room", "--yes")
    post(room, 2)
    with hosting(node, recent):
        await_kept(node, "copy", "a", [1, 2])
        operate(node, "replay", "copy", "room", "--yes")
        operate(node, "wait", "copy", "room")
        assert kept(node, "copy", "a") == ["1", "2", "(replayed 0)", "1", "2"]


def test_a_snapshot_of_a_reused_id_does_not_make_its_erase_a_loss(node):
    room = node.client.entity("room", "a")
    post(room, "old")
    room.ask("close")
    with hosting(node, archive("copy", "room")):
        operate(node, "wait", "copy", "room")
        await_row(node, "copy", sources=0)
    await_row(node, "copy", state="no_receiver")
    post(room, *range(101))
    with hosting(node, archive("copy", "room")):
        await_kept(node, "copy", "a", range(101))


def test_an_erased_entity_has_no_last_events_while_they_are_spared(node):
    room = node.client.entity("room", "a")
    with hosting(node, archive("copy", "room")):
        await_row(node, "copy", state="running")
        operate(node, "pause", "copy", "room")
        post(room, 1, 2)
        room.ask("close")
        assert revisions(room, before="now") == []
        assert revisions(room, after="oldest") == [1, 2]


@pytest.mark.parametrize("events", [2, 20_000])
def test_idle_sources_wait_for_an_absent_receiver_for_fourteen_days(events):
    with Cluster(*PATIENT, "--store", "memory", "--testing") as cluster:
        (node,) = cluster.start("a")
        erased, trimmed = node.client.entity("room", "a"), node.client.entity("brief", "a")
        receivers = archive("copy", "room", on_notice="note"), archive("digest", "brief")
        with hosting(node, Room, Brief):
            with hosting(node, *receivers):
                for name in ("copy", "digest"):
                    await_row(node, name, state="running")
            for name in ("copy", "digest"):
                await_row(node, name, state="no_receiver")
            for source in (erased, trimmed):
                post(source, *range(events))
            erased.ask("close")
            node.admin("test_advance", {"ms": 13 * DAY_MS})
            for source in (erased, trimmed):
                assert revisions(source, after="oldest", limit=2) == [1, 2]
            node.admin("test_advance", {"ms": 2 * DAY_MS})
            for source in (erased, trimmed):
                wait_until(lambda one=source: not revisions(one, after="oldest"), "they are gone")
            with hosting(node, *receivers):
                await_kept(node, "copy", "a", [f"(expired {events + 1})"])
                await_row(node, "digest", parked=1)


def age_marks(path, age_ms):
    with contextlib.closing(sqlite3.connect(path)) as file, file:
        assert file.execute("UPDATE reminders SET due_ms = due_ms - ? WHERE due_ms > 1 << 52",
                            [age_ms]).rowcount == 1
        file.execute("UPDATE events SET time_ms = time_ms - ?", [age_ms])


def test_a_receiver_catches_up_with_a_store_that_was_offline_for_longer(tmp_path):
    url, copy = f"sqlite:{tmp_path}/db", archive("copy", "brief")
    texts = ["bad", *range(500)]
    broken.add("bad")
    with serving(url) as node, hosting(node, copy):
        await_row(node, "copy", state="running")
        post(node.client.entity("brief", "a"), *texts)
        await_row(node, "copy", parked=1)
    broken.clear()
    age_marks(tmp_path / "db", 20 * DAY_MS)
    with serving(url) as node, hosting(node, copy):
        await_kept(node, "copy", "a", texts)


def test_writes_to_a_store_that_was_offline_for_longer_cost_its_receiver_nothing(tmp_path):
    url, copy = f"sqlite:{tmp_path}/db", archive("copy", "brief")
    with serving(url) as node:
        with hosting(node, copy):
            operate(node, "wait", "copy", "brief")
        await_row(node, "copy", state="no_receiver")
        post(node.client.entity("brief", "a"), 1, 2, 3, 4)
    age_marks(tmp_path / "db", 20 * DAY_MS)
    with serving(url) as node:
        post(node.client.entity("brief", "a"), 5, 6, 7, 8)
        with hosting(node, copy):
            await_kept(node, "copy", "a", range(1, 9))
