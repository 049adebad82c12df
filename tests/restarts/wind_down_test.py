"""A stop first finishes the work that would fail once its entities have moved."""

import asyncio
import collections
import re
import threading
from concurrent.futures import Future, ThreadPoolExecutor, wait

import pytest
import shardbus
from cluster import Cluster
from daemons import SOURCE
from postgres import Postgres
from steady_load_test import FLAGS, calls_during
from waiting import wait_until

PATIENCE = 120
DEADLINE = 60
ROOMS = 16  # some of them are in every shard
FULL = pytest.mark.full


class Hotel(Cluster):
    """Only the canary has `book` and `price`, and the first asks the second of every room."""

    def __init__(self, store, deadline):
        super().__init__(*FLAGS, f"--leave-timeout={deadline}s", "--store", store,
                         "--handoff-timeout=10s", fixed=True)
        self.entered, self.gate = threading.Event(), Future()
        self.polls, self.hook_seconds = collections.defaultdict(list), 0
        hotel = self

        class Room:
            state: int

            def __init__(self, ctx):
                self.ctx = ctx

            async def clean(self, seconds: float = 0):
                await asyncio.sleep(seconds)
                return 1

            async def renovate(self):
                return await self.clean(10)

            async def promise(self, reply: shardbus.ReplyPort):
                asyncio.get_running_loop().call_later(1, reply.send, 1)

            async def promise_slowly(self, reply: shardbus.ReplyPort):
                hotel.entered.set()
                await asyncio.sleep(1)
                await self.promise(reply)

            async def poll(self, reply: shardbus.ReplyPort):
                hotel.polls[self.ctx.id].append(reply)

            async def poll_slowly(self, reply: shardbus.ReplyPort):
                hotel.entered.set()
                await asyncio.sleep(4.5)
                await self.poll(reply)

            async def publish(self):
                for port in hotel.polls.pop(self.ctx.id, []):
                    port.send(1)

        class Polite(Room):
            @shardbus.on_deactivate
            async def answer_polls(self, reason):
                await asyncio.sleep(hotel.hook_seconds)
                await self.publish()

        class Canary(Room):
            async def price(self):
                return 1

            async def book(self):
                hotel.entered.set()
                await asyncio.shield(asyncio.wrap_future(hotel.gate))
                rooms = (self.ctx.entity("room", str(number)) for number in range(ROOMS))
                return sum([await room.ask_async("price", timeout=PATIENCE) for room in rooms])

        self.old, self.new, self.polite = (shardbus.define("room", shards=6)(one)
                                           for one in (Room, Canary, Polite))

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

    def rooms_of_a(self):
        names = map(str, range(ROOMS))
        return [self.room(name) for name in names if self.where("room", name)["owner"] == "a"]

    def begin_poll(self, room):
        poll = room.ask_future("poll", timeout=10 * PATIENCE)
        room.ask("clean", timeout=PATIENCE)
        return poll

    def begin_booking(self):
        booking = self.room("lobby").ask_future("book", timeout=PATIENCE)
        assert self.entered.wait(PATIENCE)
        return booking


@pytest.fixture
def hotel(request):
    with Postgres() as server, Hotel(server.url, getattr(request, "param", DEADLINE)) as site:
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
    if "worker" in what:
        assert worker.stop(DEADLINE).clean
    else:
        hotel["a"].daemon.terminate()
        assert hotel["a"].wait_ended(PATIENCE) == 0


@pytest.mark.parametrize("stops", ["broker", "worker"])
@pytest.mark.parametrize(("methods", "hook"), [
    ("promise", False), pytest.param("promise", True, marks=FULL),
    pytest.param("promise clean", False, marks=FULL)])
def test_an_entity_that_always_has_a_kept_port_answers_them_all(hotel, stops, methods, hook):
    if hook:
        hotel.old = hotel.polite
    hotel.bring_up("ab")

    def call(number):
        return [hotel.room(str(room)).ask_future(method, timeout=PATIENCE)
                for room in range(number % 4, ROOMS, 4) for method in methods.split()]

    hotel.rooms_of_a()[0].ask("promise", timeout=PATIENCE)
    batches = calls_during(call(0)[0].result, call)
    batches += calls_during(lambda: stop(hotel, stops, hotel.olds[0]), call)
    assert {ask.result() for batch in batches for ask in batch} == {1}


@pytest.mark.parametrize("stops", ["broker", "worker", "one of two workers"])
def test_so_does_one_that_keeps_its_first_port_during_the_stop(hotel, stops):
    hotel.bring_up("ab")
    ask = hotel.rooms_of_a()[0].ask_future("promise_slowly", timeout=PATIENCE)
    assert hotel.entered.wait(PATIENCE)
    if stops == "one of two workers":
        hotel.worker(hotel["a"], [hotel.old])
    stop(hotel, stops, hotel.olds[0])
    assert ask.result() == 1


@pytest.mark.parametrize("each", [1, pytest.param(10, marks=FULL)])
def test_and_so_do_those_whose_shards_return_after_a_restart(hotel, each):
    hotel.bring_up("ab")

    def call(number):
        return [hotel.room(str((number * each + one) % ROOMS)).ask_future("promise", None, PATIENCE)
                for one in range(each)]

    def restart():
        stop(hotel, "broker", None)
        hotel["a"].start()
        wait_until(lambda: hotel["b"].owners("room").count("a") == 3, "they are back", PATIENCE)

    assert {ask.result() for batch in calls_during(restart, call) for ask in batch} == {1}


def room_with_hook_and_callbacks(hotel):
    hotel.old = hotel.polite
    hotel.bring_up("ab")
    room = hotel.rooms_of_a()[0]
    room.ask("promise", timeout=PATIENCE)
    return room


def move_away(hotel, room):
    hotel.ctl_json("move", f"room:{hotel.where('room', room.id.decode())['shard']}", "b")


@FULL
def test_the_wait_for_a_port_leaves_a_stopping_worker_time_for_its_hook(hotel):
    poll = room_with_hook_and_callbacks(hotel).ask_future("poll_slowly", timeout=PATIENCE)
    assert hotel.entered.wait(PATIENCE)
    assert hotel.olds[0].stop(9).clean
    assert poll.result() == 1


@FULL
def test_nor_does_it_shorten_the_time_of_a_hook_in_a_move(hotel):
    room = room_with_hook_and_callbacks(hotel)
    hotel.hook_seconds, poll = 6, hotel.begin_poll(room)
    move_away(hotel, room)
    assert poll.result(PATIENCE) == 1
    hotel.hook_seconds = 0


def stop_beside_an_idle_poll(hotel, room):
    """Nothing answers the poll, so the stop waits for half of its deadline."""
    hotel.begin_poll(room)
    hotel["a"].daemon.terminate()
    wait_until(lambda: set(hotel["b"].owners("room")) == {"b"}, "the shards have moved", PATIENCE)


@FULL
def test_an_ask_does_not_expire_behind_a_poll_that_is_held(hotel):
    hotel.bring_up("ab")
    idle, busy, *_ = hotel.rooms_of_a()

    def call(_):
        busy.ask_future("poll", timeout=PATIENCE)
        return busy.ask("publish", timeout=10)

    assert len(calls_during(lambda: stop_beside_an_idle_poll(hotel, idle), call)) > 1


@FULL
@pytest.mark.parametrize("hotel", [24], indirect=True)
def test_no_handler_starts_that_the_deadline_would_cut(hotel):
    hotel.bring_up("ab")
    idle, busy, *_ = hotel.rooms_of_a()
    busy.ask("renovate", timeout=PATIENCE)
    # The stop would cut the second after 21 s. Its next host has from about 12 s until 24 s.
    asks = [busy.ask_future("clean", {"seconds": 11.7}, timeout=PATIENCE),
            busy.ask_future("renovate", timeout=PATIENCE)]
    stop_beside_an_idle_poll(hotel, idle)
    assert [ask.result() for ask in asks] == [1, 1]


def test_the_last_worker_leaves_further_ports_to_its_successor(hotel):
    hotel.bring_up("b")

    def call(number):
        return hotel.room(str(number)).ask_future("promise", timeout=PATIENCE)

    asks = calls_during(call(0).result, call)
    asks += calls_during(lambda: stop(hotel, "worker", hotel.olds[0]), call)
    assert {type(ask.exception()) for ask in asks} == {type(None), shardbus.NoSuchType}


@FULL
@pytest.mark.parametrize(("kind", "method", "reply"), [
    ("feed", "poll", ""), ("checkout", "pay", "paid")])
def test_the_examples_of_the_manual_survive_a_restart(kind, method, reply):
    names, page = {}, (SOURCE / "lib/docs/deploy/restarts.md").read_text()
    exec("".join(re.findall(r"```python\n(.*?)```", page, re.S)), names)
    with (Postgres() as server,
          Cluster(*FLAGS, f"--leave-timeout={DEADLINE}s", "--store", server.url,
                  fixed=True) as site):
        a, b = site.start("a", "b")
        for node in site:
            site.worker(node, [names[kind.title()]])
        site.wait(types=[kind])
        client = site.enter_context(shardbus.connect([a.address, b.address], timeout=PATIENCE))

        def restart_both():
            for node in site:
                node.daemon.terminate()
                assert node.wait_ended(PATIENCE) == 0
                node.start()
                wait_until(lambda: set(a.owners(kind)) == {"a", "b"}, "both own shards", PATIENCE)

        def call(number):
            order = str(number) if kind == "checkout" else None
            return client.entity(kind, str(number % ROOMS)).ask_future(method, order, PATIENCE)

        assert {one.result() for one in calls_during(restart_both, call)} == {reply}
