"""Real brokers stop gracefully under clients and workers that have no retry policy."""

import asyncio
import queue

import pytest
import shardbus
from daemons import PATIENCE

FLAGS = ("--builtin-types", "false", "--leave-timeout", "60s")
ROUTES = pytest.mark.parametrize("route", ["any", "owners"])
PORTS = queue.SimpleQueue()


@shardbus.host("notes", 8)
class Notes:
    def __init__(self):
        self.state = []

    def save(self):
        return self.state

    def load(self, state):
        self.state = state

    def add(self, note):
        self.state.append(note)

    @shardbus.read_only
    def count(self):
        return len(self.state)

    def get(self):
        return self.state

    def keep(self, port: shardbus.ReplyPort):
        PORTS.put(port)


@ROUTES
def test_an_open_ask_outlasts_the_move_of_its_client_and_worker(cluster, route, monkeypatch):
    monkeypatch.setattr("shardbus.worker.worker.new_sender", lambda: 2)  # picks the first address
    a, b = cluster.add("a", *FLAGS), cluster.add("b", *FLAGS)
    worker = cluster.enter_context(shardbus.Worker([a.address, b.address], [Notes]))
    cluster.wait(types=["notes"])
    with shardbus.connect([a.address, b.address], route=route, timeout=PATIENCE) as bus:
        notes = bus.entity("notes", "n")
        slow, port = notes.ask_future("keep", timeout=None), PORTS.get(timeout=PATIENCE)
        watch, sent = notes.watch("count"), 0
        assert watch.next(PATIENCE) == 0
        a.daemon.terminate()
        while not sent or not worker.link.session.peer.startswith("b "):
            notes.tell("add", sent)
            sent += 1
            assert watch.next(PATIENCE) == sent
        assert notes.ask("get", timeout=PATIENCE) == list(range(sent))
        port.send("late")
        assert slow.result(PATIENCE) == "late" and a.wait_ended() == 0
        bus.flush(PATIENCE)


@ROUTES
def test_tells_keep_their_order_while_two_nodes_stop_in_a_row(cluster, route):
    nodes = [cluster.add(name, *FLAGS) for name in "abc"]
    for node in nodes:
        cluster.worker(node, [Notes])
    cluster.wait(types=["notes"])

    async def write(notes, stops):
        sent = 0
        while not stops.done():
            for _ in range(5):
                notes.tell("add", sent)
                sent += 1
            assert await notes.ask("count", timeout=PATIENCE) == sent
        assert await notes.ask("get", timeout=PATIENCE) == list(range(sent))

    async def main():
        addresses = [node.address for node in nodes]
        async with await shardbus.connect_async(addresses, route=route, timeout=PATIENCE) as bus:
            stops = asyncio.create_task(asyncio.to_thread(lambda: [n.stop() for n in nodes[:2]]))
            await asyncio.gather(*(write(bus.entity("notes", str(n)), stops) for n in range(8)))
            await bus.flush(PATIENCE)
            assert await stops == [0, 0]

    asyncio.run(main())
