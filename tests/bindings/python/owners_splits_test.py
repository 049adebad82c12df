"""A client that goes to the owners of split shards, in virtual time."""

import pytest
from owners_world import SHARDS, Node, World, entity_of
from shardbus import hashing, wire
from shardbus.session.partitions import digest_and_bits
from shardbus.session.session import Call
from shardbus.wire import Kind

NEIGHBOUR = next(b"n%d" % n for n in range(99) if hashing.shard_of(b"n%d" % n, SHARDS) == 0)


def isolate(world: World, owner: Node, source: str = "a", shard: int = SHARDS) -> None:
    """Gives the id that `world.tell` uses a shard of its own. All others stay at a."""
    world.version += 1
    rows = [[0, 1, 0, 1]] * SHARDS + [[1, 1, 0, world.version]]
    digest, _ = digest_and_bits(entity_of(0))
    world.table = None
    world.nodes[source].send(wire.envelope(
        Kind.TABLE, [node.info for node in world.nodes.values()], [1, world.a.key, world.version],
        [world.a.key, owner.key], [["t", SHARDS, rows, [1, [[shard, 0, 0, 1, digest]]], []]]))
    world.run()


def answer(world: World, node: Node) -> None:
    node.answer_fence(generation=world.generation(1))
    assert set(node.methods()) == {"FENCE"}
    world.run()


@pytest.fixture(name="world")
def fixture_world() -> World:
    """Messages of one family have gone to both a and b."""
    world = World(features=("lifecycle", "maps", "close"))
    assert "maps" in world.a.greetings[0]["features"]
    world.tell("before")
    assert world.a.methods() == ["before"]
    isolate(world, world.b)
    world.tell("isolated")
    world.client.call(Call("t", NEIGHBOUR, "neighbour", b"\xc0"), world.now)
    assert world.b.methods() == []
    answer(world, world.a)
    assert world.b.got[0][2][3] is None  # the generation
    assert (world.a.methods(), world.b.methods()) == (["neighbour"], ["isolated"])
    return world


@pytest.mark.parametrize("merges", [False, True])
def test_a_closing_entry_node_is_awaited_without_a_fence(world: World, merges: bool) -> None:
    world.b.send(wire.envelope(Kind.DRAIN))
    if merges:
        world.a.send(world.make_table())
        world.run()
        answer(world, world.a)
    world.tell("after")
    world.run(1.0)
    assert (world.a.methods(), world.b.methods()) == ([], ["FIN"])
    world.b.send(wire.envelope(Kind.FIN_ACK))
    world.run()
    assert world.a.methods() == ["after"]


def test_a_merge_waits_for_every_entry_node(world: World) -> None:
    world.a.send(world.make_table())
    world.tell("after")
    answer(world, world.a)
    world.b.answer_fence(generation=world.generation(1), number=999)
    world.run(1.0)
    assert (world.a.methods(), len(world.b.fences())) == ([], 2)
    answer(world, world.b)
    assert tuple(world.a.got[0][2][3]) == world.generation(1)
    assert world.a.methods() == ["after"]


def test_a_move_waits_only_for_the_old_entry_node_and_only_while_it_lives(world: World) -> None:
    isolate(world, world.c)
    world.tell("after")
    assert [node.methods() for node in world.nodes.values()] == [[], ["FENCE"], []]
    world.kill(world.b)
    assert world.c.methods() == ["after"]


def test_a_dead_owner_is_served_through_another_node(world: World) -> None:
    world.kill(world.b)
    world.tell("around")
    assert world.a.methods() == ["around"]


def test_the_table_of_an_older_node_neither_ends_nor_hides_a_map(world: World) -> None:
    world.a.session.welcome = world.a.session.welcome._replace(maps=False)
    world.a.send(world.make_table())
    world.tell("still")
    assert (world.a.methods(), world.b.methods()) == ([], ["still"])
    world.version -= 1
    isolate(world, world.c, source="b")
    world.tell("moved")
    answer(world, world.b)
    assert world.c.methods() == ["moved"]


def test_a_wrong_map_is_counted_once_and_loses_nothing(world: World) -> None:
    isolate(world, world.b, shard=SHARDS + 1)
    world.tell("after")
    answer(world, world.a)
    answer(world, world.b)
    world.tell("other", shard=1)
    assert world.a.methods() == ["after", "other"]
    assert world.client.counters["malformed"] == 1
