"""A durable type declares how long moves and stops wait for the reply ports that it keeps."""

import asyncio
import queue
from concurrent.futures import wait

import pytest
import shardbus
from cluster import Cluster
from postgres import Postgres
from steady_load_test import FLAGS, calls_during
from waiting import wait_until

PATIENCE = 120
NEVER = 10 * PATIENCE  # a test that waits for this fails
FULL = pytest.mark.full


class Office(Cluster):
    """Its desks answer `poll` in their hook, and leave the ports of `hand_out` to the test."""

    def __init__(self, store):
        super().__init__(*FLAGS, f"--leave-timeout={NEVER}s", "--store", store, fixed=True)
        self.ports = queue.Queue()

    def desk_type(self, port_wait):
        ports = self.ports

        @shardbus.define("desk", shards=4, port_wait=port_wait)
        class Desk:
            state: int

            def __init__(self):
                self.polls = []

            async def count(self):
                self.state += 1
                return self.state

            async def hand_out(self, reply: shardbus.ReplyPort):
                ports.put(reply)

            async def promise(self, reply: shardbus.ReplyPort):
                asyncio.get_running_loop().call_later(3, reply.send, 1)

            async def poll(self, reply: shardbus.ReplyPort):
                self.polls.append(reply)

            @shardbus.on_deactivate
            async def answer_polls(self, reason):
                for port in self.polls:
                    port.send(1)

        return Desk

    def bring_up(self, port_wait, nodes="ab"):
        self.hosts = [self.worker(node, [self.desk_type(port_wait)]) for node in self.start(*nodes)]
        self.wait(types=["desk"])
        wait_until(lambda: self["a"].owners("desk").count("a") == 4 // len(nodes), "it is balanced")
        self.wait(types=["desk"])
        self.name = next(name for name in map(str, range(64))
                         if self.where("desk", name)["owner"] == "a")
        self.desk = self[nodes[-1]].client.entity("desk", self.name)

    def keep_port(self, method):
        ask = self.desk.ask_future(method, timeout=NEVER)
        self.desk.ask("count", timeout=PATIENCE)  # so the handler has ended
        return ask

    def move(self):
        return self.ctl("move", f"desk:{self.where('desk', self.name)['shard']}", "b")

    def stop_a(self):
        self["a"].daemon.terminate()
        assert self["a"].wait_ended(PATIENCE) == 0


@pytest.fixture
def office():
    with Postgres() as server, Office(server.url) as site:
        yield site


@pytest.mark.parametrize("port_wait", [None, PATIENCE])
def test_a_stop_waits_for_the_first_port_of_a_type_with_a_hook(office, port_wait):
    office.bring_up(port_wait)
    ask = office.keep_port("hand_out")
    office["a"].daemon.terminate()
    assert not wait([ask], 1).done
    office.ports.get().send(7)
    assert ask.result(PATIENCE) == 7
    assert office["a"].wait_ended(PATIENCE) == 0


@pytest.mark.parametrize("nodes", ["a", "ab"])
@pytest.mark.parametrize("port_wait", [0, 1])
def test_a_stop_leaves_polls_to_the_hook_after_the_declared_time(office, port_wait, nodes):
    office.bring_up(port_wait, nodes)
    poll = office.keep_port("poll")
    office.stop_a()
    assert poll.result(PATIENCE) == 1


def test_a_move_is_refused_until_a_slow_port_is_answered(office):
    office.bring_up(NEVER)
    ask = office.keep_port("hand_out")
    refused = office.move()
    assert refused.returncode != 0
    assert "has not answered a kept reply port" in refused.stderr
    office.ports.get().send(7)
    assert ask.result(PATIENCE) == 7
    assert office.move().returncode == 0
    assert office.desk.ask("count", timeout=PATIENCE) == 2


def test_balancing_goes_on_once_a_slow_port_is_answered(office):
    office.bring_up(NEVER, "a")
    desks = [office["a"].client.entity("desk", str(number)) for number in range(32)]
    asks = [desk.ask_future("hand_out", timeout=NEVER) for desk in desks]
    ports = [office.ports.get(timeout=PATIENCE) for _ in asks]
    office.worker(office.start("b")[0], [office.desk_type(NEVER)])
    wait_until(lambda: "move.put_off" in office.log(), "a move is put off", PATIENCE)
    assert {desk.ask("count", timeout=PATIENCE) for desk in desks} == {1}
    for port in ports:
        port.send(7)
    assert {ask.result(PATIENCE) for ask in asks} == {7}
    wait_until(lambda: office["a"].owners("desk").count("b") == 2, "it is balanced", PATIENCE)


def test_a_release_that_needs_no_wait_does_not_shorten_that_of_another(office):
    office.bring_up(None)
    office.desk.ask("count", timeout=PATIENCE)  # it stays with the first worker
    office.worker(office["a"], [office.desk_type(0)])
    ask = office.keep_port("promise")
    office.stop_a()
    assert ask.result(PATIENCE) == 1


@FULL
@pytest.mark.parametrize("each", [1, 10])
def test_slow_callbacks_survive_a_restart_and_the_return_of_their_shards(office, each):
    office.bring_up(PATIENCE)

    def call(number):
        names = (str((number * each + one) % (16 * each)) for one in range(each))
        return [office["b"].client.entity("desk", name).ask_future("promise", None, PATIENCE)
                for name in names]

    def restart():
        office.stop_a()
        office["a"].start()
        wait_until(lambda: office["b"].owners("desk").count("a") == 2, "they are back", PATIENCE)

    assert {ask.result() for batch in calls_during(restart, call) for ask in batch} == {1}


@pytest.mark.parametrize("options", [
    {"port_wait": 1}, {"port_wait": 0}, {"port_wait": -1, "persistence": "state"}])
def test_it_needs_a_durable_type_and_a_time(options):
    with pytest.raises(shardbus.InvalidArgument, match="port_wait"):
        shardbus.host("desk", **options)
