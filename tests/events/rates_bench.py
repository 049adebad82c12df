"""Prints what following and reading cost. Each ratio is of medians, measured in turn."""

import asyncio
import statistics
import time

import shardbus
from rooms import TIMEOUT, post, revisions, serving

ROUNDS = 300


def report(capsys, store, name, times, base):
    ours, theirs = statistics.median(times), statistics.median(base)
    with capsys.disabled():
        print(f"\nnote: {store.partition(':')[0]}: {name}: {ours * 1e3:.2f} ms against "
              f"{theirs * 1e3:.2f} ms, {ours / theirs:.2f} times")


def test_the_end_of_a_long_history(store, capsys):
    with serving(store) as node:
        rooms = {count: node.client.entity("room", str(count)) for count in (100_000, 100)}
        times = {count: [] for count in rooms}
        for count, room in rooms.items():
            while post(room, *range(min(count, 5000))) < count:
                pass
            room.ask("$passivate", None, TIMEOUT)
        for count in list(rooms) * ROUNDS:
            began = time.perf_counter()
            page = revisions(rooms[count], before="now", limit=50)
            times[count].append(time.perf_counter() - began)
            assert page == list(range(count, count - 50, -1))
    report(capsys, store, "the last 50 of 100,000 and of 100", *times.values())


def test_a_lone_event(store, capsys):
    async def ended(call):
        return await call, time.perf_counter()

    async def measure(address):
        async with await shardbus.connect_async(address, timeout=TIMEOUT) as bus:
            room = bus.entity("room", "lone")
            follower = room.follow()
            for _ in range(ROUNDS):
                waiting = asyncio.create_task(ended(follower.next(TIMEOUT)))
                await asyncio.sleep(0.005)  # so that nothing else is going on
                began = time.perf_counter()
                count, replied = await ended(room.ask("post", {"texts": ["a"]}))
                one, arrived = await waiting
                assert one.revision == count
                followed.append(arrived - began)
                written.append(replied - began)

    followed, written = [], []
    with serving(store) as node:
        asyncio.run(measure(node.address))
    report(capsys, store, "a lone event and its writer's reply", followed, written)
