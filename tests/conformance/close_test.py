"""A node stops gracefully, and the callers and workers of each language do not notice."""

import contextlib
import threading

import pytest
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from raw_peer import ASK, DONE, DRAIN, FIN, FIN_ACK, GOODBYE, WELCOME
from recorder import GATES, LONG, Recorder, Target, reply_of
from runners import PATIENCE, embeds_node
from scripts import unique
from tap import Tap
from waiting import wait_until

# No timer can end a stop within the tests' patience.
FLAGS = (*PATIENT, "--leave-timeout=3600s", "--handoff-timeout=600s", "--ping-interval=60s",
         "--store-timeout=60s", "--lease-time=60s", "--builtin-types=false")


class Valve(Tap):
    """Delays what goes to the node while `flowing` is clear."""

    def __init__(self, node, port=0):
        self.flowing = threading.Event()
        self.flowing.set()
        super().__init__(node, port)
        self.callback(self.flowing.set)

    def forwarding(self, connection, inbound, data):
        if inbound:
            self.flowing.wait()

    def expect(self, kind):
        wait_until(lambda: any(one[0] == kind for one in self.envelopes), f"kind {kind} passes")


class Switch(contextlib.ExitStack):
    """Two addresses. The first leads to a node that will stop, and only then the second opens."""

    def __init__(self, cluster, runner):
        super().__init__()
        self.runner, self.home, self.leaver = runner, cluster["home"], cluster.add(unique())
        self.callback(self.leaver.kill)
        cluster.wait(types=["recorder"])
        self.old, self._port = self.enter_context(Valve(self.leaver)), free_port()
        self.addresses = [self.old.address, f"tcp://127.0.0.1:{self._port}"]
        self._proxies = self.enter_context(contextlib.ExitStack())

    def connect(self, *addresses):
        client = unique()
        self.runner.call("connect", client=client, addresses=addresses or self.addresses, **LONG)
        self.callback(self.runner.call, "close", client=client)
        return client

    def begin(self):
        self.new = self._proxies.enter_context(Valve(self.home, self._port))
        self.leaver.daemon.terminate()

    def finish(self):
        assert self.leaver.wait_ended() == 0
        handshake = [DRAIN, FIN, FIN_ACK, DONE, GOODBYE]
        assert [one[0] for one in self.old.envelopes if one[0] in handshake] == handshake


@pytest.fixture(scope="module")
def store():
    with Postgres({"fsync": "off"}) as server:
        yield server.url


@pytest.fixture(scope="module")
def site(store):
    with Cluster(*FLAGS, "--store", store) as cluster:
        cluster.worker(cluster.add("home"), [Recorder])
        yield cluster


@pytest.fixture
def switch(site, runners, name):
    with Switch(site, runners[name]) as made:
        yield made
        made.old.flowing.set()
        for gate in GATES.values():
            gate.open()


def test_new_asks_go_to_the_next_node_while_forwarded_ones_stay_open(switch):
    client = switch.connect()
    quick, *slow = (Target(switch.runner, client) for _ in range(4))
    answers = [one.occupy() for one in slow]
    switch.begin()
    switch.old.expect(FIN)
    for one, answer in zip(slow, answers):
        assert quick.ask("get") == []
        assert not answer.done()
        one.gate.open()
        assert reply_of(answer) == "opened"
    assert len(switch.new.headers_for(quick)) == len(slow)
    switch.finish()


def test_tells_do_not_overtake_those_that_the_old_node_has_yet_to_read(switch):
    target = Target(switch.runner, switch.connect())
    switch.old.flowing.clear()
    for number in range(10):
        target.call("tell", "note", number, count=1)
    switch.begin()
    switch.new.expect(WELCOME)
    for number in range(10, 20):
        target.call("tell", "note", number, count=1)
    flushed = switch.runner.start("flush", client=target.client, **LONG)
    assert switch.home.ask("recorder", target.id, "get") == []
    switch.old.flowing.set()
    assert flushed.result(PATIENCE) == {}
    assert target.ask("get") == list(range(20))
    switch.finish()


def test_a_watch_moves_on_and_does_not_delay_the_stop(switch):
    target = Target(switch.runner, switch.connect())

    def read(action):
        return target.start("read", "view", action=action, name=target.id, count=1)

    assert "error" not in read("watch").result(PATIENCE)
    assert read("next").result(PATIENCE) == {"items": [[0, 0]]}
    waiting = read("next")
    wait_until(lambda: sum(one[0] == ASK for one in switch.old.envelopes) > 1, "it polls again")
    switch.begin()
    switch.finish()
    target.ask("note", 1)
    assert waiting.result(PATIENCE) == {"items": [[1, 0]]}
    assert "error" not in read("close").result(PATIENCE)


def test_a_handler_gets_the_reply_to_its_own_ask_while_its_node_stops(switch, name, store):
    runner, worker, client = switch.runner, unique(), switch.connect(switch.home.address)
    embedded = embeds_node(name)
    runner.call("host", worker=worker, cluster="shardbus", store=store, **LONG,
                addresses=[switch.home.address] if embedded else switch.addresses)
    if not embedded:
        switch.callback(runner.call, "stop", worker=worker)
    switch.home.cluster.wait(members=2 + embedded, types=["probe"])
    probe, slow = Target(runner, client, "probe"), Target(runner, client)
    assert probe.ask("add", 5) == 5
    answer = probe.start("ask", "relay",
                         {"type": "recorder", "id": slow.id, "method": "wait", "payload": None})
    assert slow.gate.entered.wait(PATIENCE)
    stopped = runner.start("stop", worker=worker) if embedded else switch.begin()
    wait_until(lambda: any(row["state"] != "up" for row in switch.home.admin("members")),
               "the stop has begun")
    slow.gate.open()
    assert reply_of(answer) == {"value": "opened"}
    if embedded:
        assert stopped.result(PATIENCE) == {}
    else:
        assert probe.ask("add", 1) == 6
        switch.finish()


@pytest.mark.full
def test_a_crash_before_the_confirmation_fails_open_asks_and_frees_new_ones(switch):
    client = switch.connect()
    quick, slow = Target(switch.runner, client), Target(switch.runner, client)
    answer = slow.occupy()
    switch.old.flowing.clear()
    switch.begin()
    switch.new.expect(WELCOME)
    waiting = quick.start("ask", "get")
    switch.leaver.kill()
    assert answer.result(PATIENCE).get("error") == "unknown_outcome"
    assert reply_of(waiting) == []
