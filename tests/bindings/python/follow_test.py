"""Following and reading the events of an entity."""

import asyncio
import dataclasses
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import Union

import pytest
import shardbus
from daemons import PATIENCE
from durable_cluster import Cluster
from watch_broker import WatchBroker

NOON = datetime(2030, 1, 1, 12, tzinfo=UTC)


@dataclasses.dataclass
class Said:
    number: int


@dataclasses.dataclass
class Left:
    number: int
    at: datetime


@shardbus.define("room", shards=1)
class Room:
    state: int = 0

    def __init__(self, ctx):
        self.ctx = ctx

    def apply(self, event: Union[Said, Left]):
        self.state += 1

    def say(self, count: int):
        for _ in range(count):
            self.ctx.emit(Said(self.state + 1))

    def leave(self):
        self.ctx.emit(Left(self.state + 1, NOON))

    def erase(self):
        self.ctx.erase()

    async def history(self, other: str, limit: int):
        try:
            return len(await self.ctx.entity(Room, other).history_async(limit=limit,
                                                                        timeout=PATIENCE))
        except shardbus.ShardbusError as error:
            return error.name


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    store = f"sqlite:{tmp_path_factory.mktemp('follow')}/db"
    with Cluster(["--builtin-types", "false", "--store", store], [Room]) as world:
        world.start().wait(types=["room"])
        yield world


@pytest.fixture(name="room")
def fixture_room(world, request):
    room = world.bus.entity(Room, request.node.name).with_options(timeout=PATIENCE)
    room.call.say(3)
    return room


def revisions(room, **query):
    return [item.revision for item in room.history(**query, timeout=PATIENCE)]


def test_events_keep_their_order_across_pages_and_resume_from_a_cursor(room):
    room.call.say(600)
    room.call.say(600)
    with room.follow() as follower:
        items = [follower.next(PATIENCE) for _ in range(1203)]
    assert [(one.revision, one.event) for one in items] == [(n, Said(n)) for n in range(1, 1204)]
    assert items[0].version == 1 and abs(items[0].time_ms / 1000 - time.time()) < 3600
    for after, index in ((items[6].cursor, 7), (1100, 1100), ("oldest", 0)):
        with room.follow(after) as follower:
            assert next(follower) == items[index]
    assert revisions(room) == list(range(1, 101))
    assert revisions(room, before="now", limit=2) == [1203, 1202]
    assert revisions(room, before=items[2].cursor) == [2, 1]
    assert revisions(room, after="now") == []


def test_now_leaves_out_the_past(room):
    with ThreadPoolExecutor() as pool, room.follow("now") as follower:
        first = pool.submit(follower.next, PATIENCE)
        while not first.done():
            room.call.say(1)
        assert first.result().revision > 3


def test_a_timeout_loses_nothing_and_close_drops_the_rest(room):
    with room.follow(3) as follower:
        with pytest.raises(shardbus.Timeout):
            follower.next(0.02)
        room.call.say(3)
        assert follower.next(PATIENCE).revision == 4
    assert list(follower) == []
    with pytest.raises(shardbus.Cancelled):
        follower.next()


def test_a_lost_position_ends_the_follower(room):
    room.call.erase()
    for after, error in ((1, shardbus.HistoryExpired), (99, shardbus.HistoryChanged)):
        with pytest.raises(error):
            revisions(room, after=after)
        with room.follow(after) as follower:
            for _ in range(2):
                with pytest.raises(error):
                    follower.next(PATIENCE)


@pytest.mark.parametrize("query", [
    {"after": -1}, {"after": "soon"}, {"after": 1.5}, {"after": True}, {"before": ""},
    {"after": 0, "before": 2}, {"limit": 0}, {"limit": 1001}, {"limit": "all"}])
def test_bad_input_is_refused(room, query):
    with pytest.raises(shardbus.InvalidArgument):
        revisions(room, **query)


def test_kinds_are_told_apart_and_a_misfit_is_passed(world, room):
    @shardbus.variant("Left")
    @dataclasses.dataclass
    class OlderLeft:
        number: int

    room.call.leave()
    room.call.say(1)
    plain = world.bus.entity("room", room.id)
    for address, kinds, left in ((room, None, Left(4, NOON)),
                                 (plain, Union[Said, OlderLeft], OlderLeft(4))):
        page = address.history(3, event_type=kinds, timeout=PATIENCE)
        assert [item.event for item in page] == [left, Said(5)]
    assert plain.history(timeout=PATIENCE)[0].event == {"$type": "Said", "number": 1}
    with room.follow(3, event_type=Said) as follower:
        with pytest.raises(shardbus.DecodeFailed, match="event 4"):
            follower.next(PATIENCE)
        assert follower.next(PATIENCE).event == Said(5)


def test_a_cancelled_task_loses_nothing(world, room):
    async def main():
        async with await shardbus.connect_async(world.address, timeout=PATIENCE) as bus:
            same = bus.entity(Room, room.id)
            async with same.follow(3) as follower:
                waiting = asyncio.ensure_future(follower.next())
                assert len(await same.history(timeout=PATIENCE)) == 3
                waiting.cancel()
                await same.ask("say", 2, PATIENCE)
                async for item in follower:
                    return item.event

    assert asyncio.run(main()) == Said(4)


def test_an_async_handler_named_history_reads_history(world, room):
    reader = world.bus.entity(Room, "reader").with_options(timeout=PATIENCE)
    assert reader.call.history(room.id.decode(), 2) == 2
    assert reader.call.history(room.id.decode(), 0) == "invalid_argument"


def test_an_old_node_and_an_unreadable_page():
    with (WatchBroker() as node, ThreadPoolExecutor() as pool,
          shardbus.connect(node.address, timeout=PATIENCE) as bus):
        room = bus.entity("room", "a")
        for read, error in ((room.follow().next, shardbus.VersionMismatch),
                            (room.history, shardbus.VersionMismatch),
                            (room.watch("get").next, shardbus.InvalidArgument)):
            result = pool.submit(read, timeout=PATIENCE)
            node.fail(shardbus.InvalidArgument)
            assert type(result.exception()) is error
        result = pool.submit(room.follow().next, PATIENCE)
        node.give(["0", []])
        node.give(["0", [[1]]])
        assert type(result.exception()) is shardbus.Malformed
