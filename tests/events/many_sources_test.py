"""Subscriptions with more sources than a page, or a receiver, has room for."""

import asyncio

import pytest
import shardbus
from archives import await_row, operate
from rooms import TIMEOUT, serving


@shardbus.define("total", shards=1)
class Total:
    state: int = 0

    @shardbus.subscribes("room", to="all")
    async def record(self, item):
        self.state += 1

    @shardbus.read_only
    def count(self):
        return self.state


def post_to_each(node, rooms):
    async def post_some(bus, left):
        for room in left:
            await bus.entity("room", str(room)).ask("post", {"texts": ["x"]}, TIMEOUT)

    async def post_all(left):
        async with await shardbus.connect_async(node.address, timeout=TIMEOUT) as bus:
            await asyncio.gather(*(post_some(bus, left) for _ in range(200)))

    asyncio.run(post_all(iter(rooms)))


def total(node):
    return node.client.entity("total", "all").ask("count", None, TIMEOUT)


def test_the_pages_of_a_backlog_have_each_source_once(store):
    with serving(store) as node, shardbus.Worker(node.address, [Total]):
        await_row(node, "total", state="running")
        operate(node, "pause", "total", "room")
        post_to_each(node, range(2100))
        request, pages = {"receiver": "total", "source": "room"}, []
        while not pages or request["from"] is not None:
            page = node.client.entity("$node", "").ask("backlog", request, TIMEOUT)
            pages.append(page["sources"])
            request["from"] = page["next"]
        assert list(map(len, pages)) == [1000, 1000, 100]
        assert sorted(row for page in pages for row in page) == sorted(
            [b"%d" % room, 1, 0] for room in range(2100))
        operate(node, "resume", "total", "room")
        operate(node, "wait", "total", "room", "--timeout", f"{TIMEOUT:.0f}s")
        assert total(node) == 2100


@pytest.mark.full
def test_a_full_receiver_parks_only_further_sources(tmp_path):
    with serving(f"sqlite:{tmp_path}/db") as node, shardbus.Worker(node.address, [Total]):
        await_row(node, "total", state="running")
        post_to_each(node, range(65_536 + 3))
        row = await_row(node, "total", parked=3, sources=3)
        assert ["65536 sources" in one["error"] for one in row["failures"]] == [True] * 3
        post_to_each(node, [0])
        await_row(node, "total", parked=3, sources=3)
        assert total(node) == 65_537
