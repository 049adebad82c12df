"""Subscriptions when one of two databases is restored from a backup."""

import pytest
import shardbus
from archives import archive, await_kept, await_row, operate
from cluster import PATIENT, Cluster
from daemons import ctl_json
from rooms import TIMEOUT, Room, post
from waiting import wait_until


class Split:
    """A node whose rooms, and perhaps their copies, are in a second database."""

    def __init__(self, cluster, postgres, first, archive_file):
        self.postgres, self.file = postgres, archive_file
        self.urls = {"first": first, "second": postgres.new_database()}
        (self.node,) = cluster.start("a")
        cluster.worker(self.node, [Room, archive("copy", "room", on_notice="note")])
        await_row(self.node, "copy", state="running")
        self.order("add", "second", self.urls["second"].replace(f":{postgres.password}", ""))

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
        self.postgres.sql("DROP SCHEMA shardbus CASCADE", self.urls[name])
        ctl_json("--timeout", f"{TIMEOUT}s", "store", "restore", self.file,
                 "--store", self.urls["first"], "--database", name)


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
