"""What was purged, or deleted from a Map, is nowhere in the store's tables."""

import contextlib
import sqlite3
import subprocess
from dataclasses import dataclass, field

import pytest
import shardbus
from cluster import PATIENT, Cluster
from daemons import PATIENCE
from postgres import program
from several import sql
from slot_calls import KEEP_LOG, SlotCalls
from waiting import wait_until

SECRET, OTHER = "diagnosis-4711", "unrelated-0815"


@dataclass
class File:
    notes: shardbus.Map[str, str] = field(default_factory=shardbus.Map)


@shardbus.host("patient", shards=2, persistence="state")
class Patient:
    state: File

    def __init__(self, ctx):
        self.ctx = ctx

    def note(self, key, text):
        self.state.notes[key] = text
        return text

    def drop(self, key):
        del self.state.notes[key]

    def plan(self, text):
        self.ctx.set_reminder("visit", 3600, "fail", text)
        self.ctx.entity("patient", "lab").tell("fail", text)

    def fail(self, text):
        raise shardbus.Rejected("unknown", text)

    @shardbus.read_only
    def size(self):
        return len(self.state.notes)


def stores(url, text):
    if url.startswith("sqlite:"):
        with contextlib.closing(sqlite3.connect(url.removeprefix("sqlite:"))) as file:
            dump = "".join(file.iterdump())
    else:
        dump = subprocess.check_output([program("pg_dump"), "--data-only", url], text=True)
    return text.encode().hex() in dump.lower()


@pytest.fixture(params=["sqlite", "postgresql"])
def url(request, database, tmp_path):
    return database.url if request.param == "postgresql" else f"sqlite:{tmp_path}/a.db"


@contextlib.contextmanager
def clinic(url):
    with Cluster("--store", url, *PATIENT) as cluster:
        node = cluster.add("a")
        cluster.worker(node, [Patient])
        cluster.wait(types=["patient"])
        yield node


def admit(node, name, text):
    """Leaves the text in a large state, and ends with patches."""
    patient = node.client.entity("patient", name)
    patient.ask("note", {"key": "first", "text": text}, PATIENCE)
    for number in range(40):
        patient.ask("note", {"key": str(number), "text": "." * (5000 if number < 30 else 1)},
                    PATIENCE)
    return patient


@pytest.mark.parametrize("active", [True, False])
def test_a_purge_leaves_nothing_and_repeats_still_do_not_run(url, active):
    with clinic(url) as node:
        for name, text in (("bob", OTHER), ("ann", SECRET)):
            patient, last = admit(node, name, text), {"key": "last", "text": text}
            for _ in range(2):
                assert patient.ask("note", last, PATIENCE, operation="once") == text
            patient.ask("plan", text, PATIENCE)
            patient.enqueue("fail", text)
        wait_until(lambda: len(node.ctl_json("dead-letters")["dead_letters"]) == 4, "four fail")
        if not active:
            patient.ask("$passivate", timeout=PATIENCE)
        assert stores(url, SECRET)
        assert node.ctl_json("purge", "patient", "ann") == {
            "state": True, "replies": 2, "dead_letters": 2}
        assert node.ctl_json("purge", "patient", "lab")["dead_letters"] == 1  # it had a copy
        assert not stores(url, SECRET) and stores(url, OTHER)
        with pytest.raises(shardbus.ReplyEvicted):
            patient.ask("note", last, PATIENCE, operation="once")
        assert [node.ask("patient", name, "size") for name in ("ann", "bob")] == [0, 42]
        assert node.ctl_json("purge", "patient", "ann") == {
            "state": False, "replies": 0, "dead_letters": 0}
        with pytest.raises(shardbus.InvalidArgument, match="nothing else"):
            node.client.entity("$node", "").ask(
                "purge", {"type": "patient", "id": "bob", "dry_run": "yes"}, PATIENCE)
        assert "not durable" in node.ctl("purge", "counter", "ann").stderr


def test_an_id_with_a_zero_byte_is_purged_by_its_hexadecimal_form(tmp_path):
    with clinic(f"sqlite:{tmp_path}/a.db") as node:
        for name in ("a\0b", "610062"):
            node.ask("patient", name, "note", {"key": "first", "text": SECRET})
        assert node.ctl("purge", "--hex", "patient", "61006").returncode == 2
        assert node.ctl_json("purge", "--hex", "patient", "610062")["state"]
        assert [node.ask("patient", name, "size") for name in ("a\0b", "610062")] == [0, 1]


def test_a_purge_covers_the_copy_that_a_move_has_kept(several):
    with clinic(several.first.url) as node:
        admit(node, "ann", SECRET)
        several.add()
        several.store("move", "patient", "--to", "second")
        assert stores(several.first.url, SECRET)
        node.ctl_json("purge", "patient", "ann")
        assert not stores(several.first.url, SECRET) and not stores(several.second.url, SECRET)
        several.store("move", "patient", "--rollback")
        assert node.ask("patient", "ann", "size") == 0


def test_a_purge_covers_events_and_logged_replies_and_wakes_a_watcher(start, database):
    node, calls = start(1).first, SlotCalls(["ann"] * 100)
    sql(database, KEEP_LOG)
    calls.send(node.address, 0)
    values = iter(node.client.entity("counter", "ann").watch("get"))
    assert next(values) == 100
    assert node.admin("purge", {"type": "counter", "id": "ann"})["replies"] == 100
    assert next(values) == 0
    assert all("purged" in str(error) for error in calls.send(node.address, 0, repeat=True))
    assert database.count("events") == 0


def test_an_entry_that_was_deleted_from_a_map_leaves_at_the_passivation(url):
    with clinic(url) as node:
        patient = admit(node, "ann", SECRET)
        patient.ask("drop", "first", PATIENCE)
        assert stores(url, SECRET)
        patient.ask("$passivate", timeout=PATIENCE)
        assert not stores(url, SECRET)
        patient.ask("drop", "0", PATIENCE)
        assert patient.ask("size", timeout=PATIENCE) == 39
