"""Watches against a scripted node."""

import asyncio
import dataclasses
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from daemons import PATIENCE
from fake_broker import REPLY, FakeBroker, pack
from shardbus.session import final_flush
from waiting import wait_until
from watch_broker import WatchBroker


@dataclasses.dataclass
class Seats:
    free: int


@pytest.fixture(name="node")
def fixture_node():
    with WatchBroker() as node:
        yield node


@pytest.fixture(name="bus")
def fixture_bus(node):
    with ThreadPoolExecutor() as pool, shardbus.connect(node.address, timeout=PATIENCE) as bus:
        bus.later = pool.submit
        yield bus


def round_trip(bus):
    assert bus.entity("echo", "e").ask("say", 1, PATIENCE) == 1


def asking(bus, **options):
    """Returns a watch that has asked for its first value."""
    watch = bus.entity("show", "rock").watch("map", **options)
    with pytest.raises(shardbus.Timeout):
        watch.next(0)
    return watch


def test_it_keeps_its_cursor_and_asks_only_for_wanted_values(node, bus):
    watch = bus.entity("show", "rock").watch("map", {"row": 1})
    values = bus.later(lambda: [next(watch), next(watch)])
    assert node.give(None, b"1") == ["show", "map", pack({"row": 1}), None]
    assert node.answer(REPLY, pack([b"2", None]))[3] == b"1"
    for error in (shardbus.Overloaded, shardbus.Timeout, shardbus.Stopped):
        assert node.fail(error)[3] == b"2"
    node.give(5)
    assert values.result(PATIENCE) == [None, 5]
    round_trip(bus)
    assert not node.waiting


def test_it_outlives_a_timeout_and_a_value_of_the_wrong_type(node, bus):
    watch = asking(bus, reply_type=Seats)
    node.give("no map")
    with pytest.raises(shardbus.DecodeFailed):
        watch.next(PATIENCE)
    value = bus.later(watch.next)
    node.give({"free": 3})
    assert value.result(PATIENCE) == Seats(3)


@pytest.mark.parametrize("error", [shardbus.NoSuchType, shardbus.NotAuthorised, shardbus.Malformed])
def test_an_error_ends_it(node, bus, error):
    watch = asking(bus)
    if error is shardbus.Malformed:
        node.answer(REPLY, pack([1]))
    else:
        node.fail(error, "show")
    for _ in range(2):
        with pytest.raises(error):
            watch.next(PATIENCE)


def test_an_old_node_is_named_as_the_cause():
    with FakeBroker() as old, shardbus.connect(old.address, timeout=PATIENCE) as bus:
        with pytest.raises(shardbus.VersionMismatch, match="upgrade"):
            bus.entity("show", "rock").watch("map").next(PATIENCE)


def test_another_thread_may_close_it_but_not_wait_too(node, bus):
    with bus.entity("show", "rock").watch("map") as watch:
        values = bus.later(list, watch)
        node.give(1)
        node.wait_asked()
        with pytest.raises(shardbus.InvalidArgument, match="another `next`"):
            watch.next(0)
    assert values.result(PATIENCE) == [1]
    node.wait_withdrawn()
    with pytest.raises(shardbus.Cancelled):
        watch.next()


def test_a_cancelled_task_loses_no_value(node):
    async def main():
        async with await shardbus.connect_async(node.address, timeout=PATIENCE) as bus:
            watch = bus.entity("show", "rock").watch("map")
            task = asyncio.ensure_future(watch.next())
            await asyncio.to_thread(node.wait_asked)
            node.give(1)
            bus.entity("echo", "e").ask_future("say", timeout=PATIENCE).result()  # it has arrived
            task.cancel()
            await asyncio.wait([task])
            assert task.cancelled()
            return [(value, await watch.aclose()) async for value in watch]

    assert asyncio.run(asyncio.wait_for(main(), PATIENCE)) == [(1, None)]


def test_it_does_not_keep_the_client_at_a_node_that_stops(node, bus, monkeypatch):
    monkeypatch.setattr("shardbus.session.goodbye_0_3.LEAVE_PATIENCE", 3600)
    watch = bus.entity("show", "rock").watch("map")
    values = bus.later(lambda: [next(watch), next(watch)])
    node.give(1, b"1")
    node.wait_asked()
    node.waiting.clear()
    node.say_goodbye()
    assert node.give(2)[3] == b"1"
    assert values.result(PATIENCE) == [1, 2]


def test_watches_neither_fill_the_send_queue_nor_delay_closing(monkeypatch):
    monkeypatch.setattr(final_flush, "PATIENCE", 3600)
    with WatchBroker(credit=(0, 0)) as node:
        node.grants = False
        with shardbus.connect(node.address, timeout=PATIENCE) as bus:
            watches = [asking(bus) for _ in range(10_000)]
            wait_until(lambda: bus.link.session.waiting)
            ask = bus.entity("echo", "e").ask_future("say", 1, PATIENCE)
            node.grant(200)
            assert ask.result() == 1
            node.wait_asked(199)
        for watch in watches:
            with pytest.raises(shardbus.Stopped):
                watch.next(0)


def test_a_forked_child_cannot_use_or_close_it(node, bus):
    watch = asking(bus)
    if (child := os.fork()) == 0:
        try:
            with watch, pytest.raises(shardbus.Stopped, match="fork"):
                watch.next(PATIENCE)
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
    node.give(1)
    assert watch.next(PATIENCE) == 1
