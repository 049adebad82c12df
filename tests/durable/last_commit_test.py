"""What a deactivation hook changes counts only once it is committed."""

import contextlib
import queue
import sqlite3
import threading
from dataclasses import dataclass

import pytest
import shardbus
from cluster import PATIENT, Cluster
from shardbus.worker.turn_delivery import TurnDelivery
from waiting import wait_until

PATIENCE = 60


@dataclass
class Door:
    closed: bool = False


def test_a_message_from_a_deactivated_entity_waits_for_its_hooks_commit(tmp_path):
    senders, locked, notes = queue.SimpleQueue(), threading.Event(), []

    @shardbus.host("sink", shards=1)
    class Sink:
        def note(self, text):
            notes.append(text)

    @shardbus.host("shop", shards=1, persistence="state")
    class Shop:
        state: Door

        def __init__(self, ctx):
            self.ctx = ctx

        def open(self):
            self.state.closed = False

        @shardbus.on_deactivate
        def close(self, reason):
            senders.put(self.ctx.entity("sink", "x"))
            locked.wait(PATIENCE)
            self.state.closed = True

    path = tmp_path / "store.db"
    with Cluster("--store", f"sqlite:{path}", "--store-timeout=60s", "--handoff-timeout=60s",
                 "--ping-interval=15s", *PATIENT) as cluster:
        node = cluster.add("a")
        cluster.worker(node, [Sink, Shop])
        cluster.wait(types=["sink", "shop"])
        shop, sink = node.client.entity("shop", "x"), node.client.entity("sink", "x")
        shop.ask("open", timeout=PATIENCE)
        shop.tell("$passivate")
        sender = senders.get(timeout=PATIENCE)
        with contextlib.closing(
                sqlite3.connect(path, timeout=PATIENCE, isolation_level=None)) as database:
            database.execute("BEGIN IMMEDIATE")
            locked.set()
            wait_until(lambda: not node.admin("entity", {"type": "shop", "id": "x"})["active"],
                       "the hook has ended")
            sender.tell("note", "closed")
            for _ in range(3):  # the worker's replies follow that tell
                sink.ask("note", "probe", PATIENCE)
            assert "closed" not in notes
        wait_until(lambda: "closed" in notes, "the message follows the commit")


def test_the_worker_hears_that_its_hooks_commit_has_failed(tmp_path, monkeypatch):
    """It could otherwise send that activation's messages through its next node."""
    cancels, path = queue.SimpleQueue(), tmp_path / "store.db"
    monkeypatch.setattr(TurnDelivery, "cancel", lambda _, cancel: cancels.put(cancel))

    @shardbus.host("shop", shards=1, persistence="state")
    class Shop:
        state: Door

        def open(self):
            self.state.closed = False

        @shardbus.on_deactivate
        def close(self, reason):
            database.execute("BEGIN IMMEDIATE")
            self.state.closed = True

    with Cluster("--store", f"sqlite:{path}", "--store-timeout=1s", *PATIENT) as cluster:
        node = cluster.add("a")
        cluster.worker(node, [Shop])
        cluster.wait(types=["shop"])
        shop = node.client.entity("shop", "x")
        shop.ask("open", timeout=PATIENCE)
        with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE, isolation_level=None,
                                                check_same_thread=False)) as database:
            shop.tell("$passivate")
            assert cancels.get(timeout=PATIENCE).discard


@pytest.mark.full
def test_a_stop_counts_a_hooks_change_that_the_store_has_not_confirmed(tmp_path):
    path = tmp_path / "store.db"

    @shardbus.host("shop", shards=1, persistence="state")
    class Shop:
        state: Door

        def open(self):
            self.state.closed = False

        @shardbus.on_deactivate
        def close(self, reason):
            self.state.closed = True

    with Cluster("--store", f"sqlite:{path}", "--store-timeout=60s", "--leave-timeout=3s",
                 *PATIENT) as cluster:
        node = cluster.add("a")
        cluster.worker(node, [Shop])
        cluster.wait(types=["shop"])
        node.client.entity("shop", "x").ask("open", timeout=PATIENCE)
        with contextlib.closing(
                sqlite3.connect(path, timeout=PATIENCE, isolation_level=None)) as database:
            database.execute("BEGIN IMMEDIATE")
            node.client.entity("shop", "x").tell("$passivate")
            wait_until(lambda: node.counter("uncommitted_bytes"), "the hook has ended")
            node.daemon.terminate()
            node.daemon.wait_for_log("membership.left_unheard")
        assert node.wait_ended(PATIENCE) == 6
        assert "the store had not confirmed 1 of the changes" in node.log()


@pytest.mark.parametrize("shops", [20, pytest.param(1000, marks=pytest.mark.full)])
def test_the_last_node_commits_what_the_hooks_of_its_worker_change(tmp_path, shops):
    notes = []

    @shardbus.host("sink", shards=1)
    class Sink:
        def __init__(self):
            self.buffer = []

        def note(self, text):
            self.buffer.append(text)

        @shardbus.on_deactivate
        def flush(self, reason):
            notes.extend(self.buffer)

    @shardbus.host("shop", shards=4, persistence="state")
    class Shop:
        state: Door

        def __init__(self, ctx):
            self.ctx = ctx

        def open(self):
            was_closed, self.state.closed = self.state.closed, False
            return was_closed

        @shardbus.on_deactivate
        def close(self, reason):
            self.ctx.entity("sink", "x").ask("note", self.ctx.id, PATIENCE)
            self.state.closed = True

    names = sorted(map(str, range(shops)))
    for was_closed in (False, True):
        with Cluster("--store", f"sqlite:{tmp_path}/store.db", "--store-timeout=60s",
                     "--handoff-timeout=60s", "--leave-timeout=60s", "--ping-interval=15s",
                     *PATIENT) as cluster:
            node = cluster.add("a")
            cluster.worker(node, [Sink, Shop])
            cluster.wait(types=["sink", "shop"])
            for name in names:
                assert node.client.entity("shop", name).ask("open", timeout=PATIENCE) == was_closed
            notes.clear()
            node.daemon.terminate()
            assert node.wait_ended(PATIENCE) == 0
            assert sorted(notes) == names
