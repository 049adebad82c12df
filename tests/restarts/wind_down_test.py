"""A stop first finishes the work that would fail once its entities have moved."""

import asyncio
import threading
from concurrent.futures import Future, ThreadPoolExecutor, wait

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres
from steady_load_test import calls_during
from waiting import wait_until

PATIENCE = 120
DEADLINE = 60
ROOMS = 16  # some of them are in every shard
FULL = pytest.mark.full


class Hotel(Cluster):
    """Only the canary has `book` and `price`, and the first asks the second of every room."""

    def __init__(self, store):
        super().__init__("--builtin-types=false", "--ping-interval=15s", *PATIENT,
                         f"--leave-timeout={DEADLINE}s", "--store", store)
        self.entered, self.gate = threading.Event(), Future()
        hotel = self

        class Room:
            state: int

            def __init__(self, ctx):
                self.ctx = ctx

            async def clean(self, seconds: float = 0):
                await asyncio.sleep(seconds)
                return 1

            async def promise(self, reply: shardbus.ReplyPort):
                asyncio.get_running_loop().call_later(1, reply.send, 1)

        class Canary(Room):
            async def price(self):
                return 1

            async def book(self):
                hotel.entered.set()
                await asyncio.shield(asyncio.wrap_future(hotel.gate))
                rooms = (self.ctx.entity("room", str(number)) for number in range(ROOMS))
                return sum([await room.ask_async("price", timeout=PATIENCE) for room in rooms])

        self.old, self.new = (shardbus.define("room", shards=6)(one) for one in (Room, Canary))

    def bring_up(self, old, new=""):
        """Starts a worker of each release on the named nodes."""
        self.start(*sorted(set(old + new)))
        self.olds = [self.worker(self[name], [self.old]) for name in old]
        self.wait(types=["room"])
        self.room("lobby").ask("clean", timeout=PATIENCE)
        self.canaries = [self.worker(self[name], [self.new]) for name in new]
        wait_until(lambda: set(self["b"].owners("room")) == set(old + new), "all own shards")
        self.wait(types=["room"])

    def room(self, name):
        return self["b"].client.entity("room", name)

    def begin_booking(self):
        booking = self.room("lobby").ask_future("book", timeout=PATIENCE)
        assert self.entered.wait(PATIENCE)
        return booking


@pytest.fixture
def hotel():
    with Postgres() as server, Hotel(server.url) as site:
        yield site


@pytest.mark.parametrize("stops", ["canaries", "brokers", "everything"])
@pytest.mark.parametrize(("old", "new"), [
    ("ab", "a"), pytest.param("b", "a", marks=FULL), pytest.param("abc", "ac", marks=FULL)])
def test_the_handler_of_a_canary_reaches_its_new_methods_on_other_nodes(hotel, old, new, stops):
    hotel.bring_up(old, new)
    booking = hotel.begin_booking()
    nodes = [] if stops == "canaries" else list(hotel)
    workers = {"canaries": hotel.canaries, "everything": hotel.canaries + hotel.olds}.get(stops, [])
    for node in nodes:
        node.daemon.terminate()
    with ThreadPoolExecutor(8) as threads:
        reports = [threads.submit(worker.stop, DEADLINE) for worker in workers]
        assert not wait([booking], 2).done
        hotel.gate.set_result(None)
        assert booking.result() == ROOMS
        assert not any(report.result().cut_work for report in reports)
    assert not any(node.wait_ended(PATIENCE) for node in nodes)


@FULL
@pytest.mark.parametrize("stops", ["broker", "worker"])
def test_slow_asks_do_not_expire_behind_the_long_handler_of_a_canary(hotel, stops):
    hotel.bring_up("b", "a")

    def clean_all():
        asks = [hotel.room(str(number)).ask_future("clean", {"seconds": 0.5}, timeout=10)
                for number in range(ROOMS)]
        return sum(ask.result() for ask in asks)

    booking = hotel.begin_booking()
    clean_all()
    with ThreadPoolExecutor() as threads:
        stopping = threads.submit(stop, hotel, stops, hotel.canaries[0])
        assert [clean_all() for _ in range(4)] == [ROOMS] * 4
        hotel.gate.set_result(None)
        assert booking.result() == ROOMS
        stopping.result()


def stop(hotel, what, worker):
    if what == "worker":
        assert worker.stop(DEADLINE).clean
    else:
        hotel["a"].daemon.terminate()
        assert hotel["a"].wait_ended(PATIENCE) == 0


@pytest.mark.parametrize("stops", ["broker", "worker"])
@pytest.mark.parametrize("methods", ["promise", pytest.param("promise clean", marks=FULL)])
def test_an_entity_that_always_has_a_kept_port_answers_them_all(hotel, stops, methods):
    hotel.bring_up("ab")

    def call(number):
        return [hotel.room(str(room)).ask_future(method, timeout=PATIENCE)
                for room in range(number % 4, ROOMS, 4) for method in methods.split()]

    batches = calls_during(call(0)[0].result, call)
    batches += calls_during(lambda: stop(hotel, stops, hotel.olds[0]), call)
    assert {ask.result() for batch in batches for ask in batch} == {1}
