"""The control API and the placement options of the Python package, on real nodes."""

import asyncio
import threading

import pytest
import shardbus
from python_cluster import WorkerCluster
from raw_peer import wait_until


@shardbus.host("room", shards=4, rebalance=shardbus.RebalancePolicy(enabled=False))
class Room:
    entered, go = threading.Event(), threading.Event()

    def __init__(self, ctx):
        self.ctx = ctx

    def where(self):
        return self.ctx.node

    def hang(self):
        self.entered.set()
        self.go.wait(30)


@shardbus.host("hall", shards=4)
class Hall(Room):
    pass


def owners(cluster, type_name):
    return [shard.owner for shard in cluster.client.control().allocations(type_name)]


@pytest.fixture(name="cluster", scope="module")
def fixture_cluster():
    with WorkerCluster([Room, Hall]) as cluster:
        cluster.command("wait", "--type", "room")
        wait_until(lambda: owners(cluster, "room") == ["a"] * 4, "a owns every room")
        cluster.join("b")
        wait_until(lambda: owners(cluster, "hall").count("b") == 2, "halls are rebalanced")
        yield cluster


def test_a_type_without_rebalancing_moves_only_on_command(cluster):
    assert owners(cluster, "room") == ["a"] * 4
    control, room = cluster.client.control(), cluster.client.entity("room", "r")
    shard, subscription = room.shard_id(), control.subscribe()
    room.tell("hang")
    assert Room.entered.wait(20)
    order = {"order": "move", "type": "room", "shard": shard, "node": "b"}
    cluster.client.entity("$node", "a").ask("order", order)

    def moves(items):
        return [(one.shard, one.from_node, one.to_node) for one in items if one.type == "room"]

    wait_until(lambda: moves(control.handoffs()) == [(shard, "a", "b")], "the handoff is listed")
    Room.go.set()
    wait_until(lambda: moves(subscription.next(1).events) == [(shard, "a", "b")], "its event")
    assert control.owner_for("room", "r") == shardbus.ShardAllocation("room", shard, "b")


def test_pages_and_stats_cover_all_nodes(cluster):
    control, ids = cluster.client.control(), [b"", *(b"%02d" % n for n in range(20)), b"\xff"]
    expected = [shardbus.ActiveEntity(key, cluster.client.entity("hall", key).ask("where"))
                for key in ids]
    for limit in (1, 11, 1000):
        pages = [control.entities("hall", limit=limit)]
        while pages[-1].next is not None:
            pages.append(control.entities("hall", pages[-1].next, limit))
        assert [one for page in pages for one in page.entities] == expected
    assert sum(node.types["hall"].active for node in control.stats()) == len(ids)
    assert [(node.node, node.ready) for node in control.stats("b")] == [("b", True)]


@pytest.mark.parametrize("route", ["any", "owners"])
def test_entity_events_with_asyncio(cluster, route):
    async def main():
        async with await shardbus.connect_async(cluster.address, route=route) as bus:
            subscription = await bus.control().subscribe(cluster=False, entities=True)
            assert await subscription.next(0) == shardbus.ClusterEvents([], False)
            hall = bus.entity("hall", "watched")
            assert await hall.shard_id() == shardbus.shard_of(b"watched", 4)
            assert await hall.activate() and await hall.passivate()
            seen = []
            while len(seen) < 2:
                seen += (await subscription.next()).events
            return [(event.kind, event.id, event.reason) for event in seen]

    assert asyncio.run(asyncio.wait_for(main(), 20)) == [
        ("entity.activated", b"watched", ""), ("entity.deactivated", b"watched", "requested")]


def test_unknown_names_are_errors(cluster):
    control = cluster.client.control()
    for query in (control.allocations, control.entities, lambda name: control.owner_for(name, "x")):
        with pytest.raises(shardbus.NoSuchType, match="missing"):
            query("missing")
    with pytest.raises(shardbus.NoSuchNode):
        control.stats("missing")


@pytest.mark.parametrize("option", ["allocation_strategy", "partitioner"])
def test_a_custom_id_must_be_registered_on_the_node(cluster, option):
    custom = shardbus.host("custom", **{option: "by-region"})(type("Custom", (Room,), {}))
    with pytest.raises(shardbus.ConfigMismatch, match="by-region"):
        shardbus.Worker(cluster.address, [custom]).start()
