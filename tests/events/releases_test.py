"""Subscriptions while two releases of their receiver or source come and go."""

import dataclasses

import pytest
import shardbus
from archives import Archived, archive, await_kept, await_row, kept, operate
from cluster import PATIENT, Cluster
from rooms import TIMEOUT, Brief, Posted, Posts, Room, post, serving
from waiting import wait_until

IDS = [str(number) for number in range(16)]


@pytest.fixture(name="node")
def fixture_node():
    with serving("memory") as node:
        yield node


def hosting(node, *classes):
    return shardbus.Worker(node.address, list(classes))


def await_even_shares(nodes, workers):
    def shares():
        rows = [row for node in nodes for worker in node.admin("workers")["workers"]
                for row in worker["types"] if row["type"] == "copy"]
        return len(rows) == workers and all(row["shards"] > 0 for row in rows)

    wait_until(shares, "each worker of copy has shards", TIMEOUT)


def archive_of_one_source(source):
    @shardbus.define("copy", shards=4)
    class Archive(Archived):
        @shardbus.subscribes(source)
        def record(self, item):
            self.state.append(f"{item.event['text']} as {source}")

    return Archive


@shardbus.define("copy", shards=4)
class Unsubscribed(Archived):
    def record(self, item):
        pass


@pytest.mark.parametrize("names", ["a", "ab"])
def test_a_release_that_has_only_the_method_gets_no_event(postgres, names):
    with Cluster(*PATIENT, "--store", postgres.new_database()) as cluster:
        nodes = cluster.start(*names)
        with hosting(nodes[0], Room, Brief, archive("copy", "room")):
            await_row(nodes[0], "copy", state="running")
            with hosting(nodes[-1], Unsubscribed):
                await_even_shares(nodes, 2)
                for entity in IDS:
                    post(nodes[0].client.entity("room", entity), "x")
                operate(nodes[0], "wait", "copy", "room")
            assert [kept(nodes[0], "copy", entity) for entity in IDS] == [["x"]] * len(IDS)


def test_a_cpp_host_without_a_description_gets_no_event(postgres):
    @shardbus.define("topic")
    class Subscriber(Posts):
        @shardbus.subscribes("room")
        def publish(self, item):
            self.ctx.emit(Posted(item.event["text"]))

    with Cluster(*PATIENT, "--store", postgres.new_database()) as cluster:
        (a,) = cluster.start("a")
        cluster.worker(a, [Room, Subscriber])
        await_row(a, "topic", state="running")
        b = cluster.add("b", "--builtin-topic", "true")
        wait_until(lambda: "b" in a.owners("topic"), "b has shards of topic", TIMEOUT)
        for entity in IDS:
            post(a.client.entity("room", entity), "x")
        wait_until(lambda: await_row(a, "topic")["sources"] < len(IDS), "some are done", TIMEOUT)
        b.stop()
        operate(a, "wait", "topic", "room")
        for entity in IDS:
            assert [one.event for one in a.client.entity("topic", entity).history()] == [
                {"$type": "Posted", "text": "x"}]


def test_releases_that_use_one_method_for_different_sources_get_their_own_events(node):
    with hosting(node, archive_of_one_source("room")):
        await_row(node, "copy", state="running")
        with hosting(node, archive_of_one_source("brief")):
            await_even_shares([node], 2)
            for source in ("room", "brief"):
                for entity in IDS:
                    post(node.client.entity(source, entity), source)
            for source in ("room", "brief"):
                operate(node, "wait", "copy", source)
            for entity in IDS:
                assert sorted(kept(node, "copy", entity)) == ["brief as brief", "room as room"]


@dataclasses.dataclass
class Liked:
    by: str


@shardbus.define("wall", shards=4)
class OldWall(Posts):
    pass


@shardbus.define("wall", shards=4)
class NewWall(Posts):
    def apply(self, event: Posted | Liked):
        self.state += 1

    def like(self):
        self.ctx.emit(Liked("ann"))


def test_a_source_that_waits_for_its_release_can_be_found_and_skipped(node):
    with hosting(node, OldWall):
        wall = node.client.entity("wall", "liked")
        post(wall, "first")
        with hosting(node, NewWall):
            wall.ask("like", None, TIMEOUT)
            post(wall, "last")
        with hosting(node, archive("copy", "wall")):
            await_row(node, "copy", state="running", parked=1)
            operate(node, "skip", "copy", "wall", "liked", 2)
            await_kept(node, "copy", "liked", ["first", "last"])
