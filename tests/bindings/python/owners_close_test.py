"""The routes of a client that goes to the owners, while one of its nodes closes."""

import pytest
from owners_world import World
from shardbus import wire
from shardbus.wire import Kind


def say(world, node, kind):
    node.send(wire.envelope(kind))
    world.run()


@pytest.fixture
def world():
    made = World(features=("lifecycle", "close"))
    made.own(1, made.b, 2)
    made.a.send(made.make_table())
    made.tell("first", 0)
    made.tell("first", 1)
    assert made.a.methods() == made.b.methods() == ["first"]
    made.a.reject = {"code": 6}
    return made


def test_only_the_routes_through_that_node_wait_and_none_needs_a_fence(world):
    say(world, world.a, Kind.DRAIN)
    world.tell("held", 0)
    world.tell("other owner", 1)
    world.tell("unused route", 2)
    assert world.b.methods() == ["other owner", "unused route"]
    say(world, world.a, Kind.FIN_ACK)
    assert (world.a.methods(), world.b.methods()) == (["FIN"], ["held"])


def test_the_acknowledgement_takes_the_place_of_an_open_fence(world):
    world.a.moved(0, world.c, world.generation(3))
    world.tell("held", 0)
    say(world, world.a, Kind.DRAIN)
    world.run(1.5)
    assert (world.a.methods(), world.c.methods()) == (["FENCE", "FIN"], [])
    say(world, world.a, Kind.FIN_ACK)
    assert world.c.methods() == ["held"]


def test_the_order_survives_the_loss_of_every_other_session(world):
    say(world, world.a, Kind.DRAIN)
    world.tell("held", 0)
    world.kill(world.b)
    for _ in range(3):
        world.run(0.2)
    assert world.c.greetings and not world.c.methods()
    say(world, world.a, Kind.FIN_ACK)
    assert world.c.methods() == ["held"]


def test_a_closing_node_that_falls_silent_is_given_up(world):
    world.ask("slow", 0, timeout=3600)
    say(world, world.a, Kind.DRAIN)
    world.tell("held", 0)
    for _ in range(9):
        world.b.send(wire.envelope(Kind.PONG))
        world.run(1)
    assert world.ended == {"slow": "UnknownOutcome"} and world.b.methods() == ["held"]
