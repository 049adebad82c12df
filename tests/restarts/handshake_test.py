"""A stopping node as raw clients see it (lib/wire/CLOSE.md)."""

import asyncio
import contextlib
import re
import subprocess
import threading
from concurrent.futures import Future

import msgpack
import pytest
import shardbus
from cluster import PATIENT, Cluster
from proxy import Proxy
from raw_peer import (
    ASK,
    DONE,
    DRAIN,
    ERROR,
    FIN,
    FIN_ACK,
    GOODBYE,
    GREETED,
    HELLO,
    PATIENCE,
    PING,
    PONG,
    REJECT,
    REPLY,
    RawPeer,
    pack,
    tell,
)
from waiting import wait_until

CLOSE = {"features": ["lifecycle", "close"], "addresses": 2}
ONE = msgpack.packb({"amount": 1})
# No timer can end a stop within the tests' patience, unless a test sets it.
TIMERS = {"leave_timeout": "3600s", "handoff_timeout": "600s", "ping_interval": "60s"}
# How long a node has to go on waiting. The longer time exceeds every timer of earlier releases.
DELAYS = [0.2, pytest.param(10, marks=pytest.mark.full)]


class Client(RawPeer):
    flags = 0

    def signal(self, kind):
        self.send(pack(kind, 0, None))

    def expect(self, *kinds):
        for kind in kinds:
            assert self.receive() == [kind, 0, None]

    def ask(self, number, method="wait", size=0):
        self.send(pack(ASK, self.flags, number, "gated", b"%d" % number, method, None, None,
                       600_000, 0, None, msgpack.packb(size)))

    def expect_replies(self, count, size=0):
        answers = [self.receive(REPLY, ERROR, DONE) for _ in range(count)]
        assert [answer for answer in answers if answer[0] != REPLY] == []
        assert sorted(answer[2] for answer in answers) == list(range(count))
        assert {len(msgpack.unpackb(answer[3])) for answer in answers} == {size}

    def finish_calls(self):
        self.expect(DRAIN)
        self.signal(FIN)
        self.expect(FIN_ACK)

    def acknowledge(self):
        self.expect(DONE)
        self.signal(GOODBYE)


class Site(Cluster):
    """The handlers of the type `gated` run on the node `home`, and wait for `open`."""

    def __init__(self):
        super().__init__(*PATIENT)
        self._entered, self._gate = threading.Semaphore(0), Future()

    def node(self, name, **options):
        options = {"builtin_types": "false", **TIMERS, **options}
        node = self.add(name, *(f"--{key.replace('_', '-')}={options[key]}" for key in options))
        if name == "home":
            self.worker(node, [self._gated_type()])
            self.callback(self.open)
        self.wait(types=["gated"] * ("home" in self.nodes))
        return node

    def proxy(self, **options):
        self.node("home")
        return self.node("proxy", **options)

    def _gated_type(self):
        entered, gate = self._entered, self._gate

        @shardbus.host("gated", shards=2)
        class Gated:
            async def wait(self, size):
                entered.release()
                await asyncio.shield(asyncio.wrap_future(gate))
                return bytes(size)

            async def quick(self, size):
                return bytes(size)

        return Gated

    def open(self):
        if not self._gate.done():
            self._gate.set_result(None)

    def connect(self, node, asks=0, hello=CLOSE, size=0, **socket_options):
        """Returns a client whose asks have reached their handlers."""
        client = self.enter_context(Client(node.address, **socket_options))
        if hello is not None:
            client.welcome, client.flags = client.greet(**hello), GREETED
        for number in range(asks):
            client.ask(number, size=size)
            assert self._entered.acquire(timeout=PATIENCE)
        return client


@pytest.fixture
def site():
    with Site() as made:
        yield made


def begin_stop(*nodes):
    for node in nodes:
        node.daemon.terminate()
    for node in nodes:
        node.daemon.wait_for_log("daemon.signal")


def keeps_running(node, seconds):
    with contextlib.suppress(subprocess.TimeoutExpired):
        pytest.fail(f"the node exited early, with {node.daemon.wait(seconds)}")


def cut_work(node):
    found = re.findall(r"(\d+) of the accepted (messages went unhandled|asks went unanswered)",
                       node.log())
    return {what.split()[0]: int(count) for count, what in found}


@pytest.mark.parametrize("delay", DELAYS)
def test_the_node_waits_for_each_step_of_the_handshake(site, delay):
    proxy = site.proxy()
    client = site.connect(proxy, asks=2)
    assert "close" in client.welcome["features"]
    begin_stop(proxy)
    client.expect(DRAIN)
    keeps_running(proxy, delay)
    client.ask(2)  # as if it had been on a slow link
    client.signal(FIN)
    client.expect(FIN_ACK)
    keeps_running(proxy, delay)
    client.signal(PING)
    client.expect(PONG)
    assert "proxy" in site["home"].view()
    site.open()
    client.expect_replies(3)
    client.expect(DONE)
    keeps_running(proxy, delay)
    client.signal(GOODBYE)
    assert proxy.wait_ended() == 0


def test_calls_are_confirmed_only_when_their_owner_has_them(site):
    proxy = site.proxy()
    client = site.connect(proxy)
    begin_stop(proxy)
    client.expect(DRAIN)
    site["home"].pause()
    client.send(tell("x", "quick", b"\0", "gated", GREETED))
    client.signal(FIN)
    for _ in range(20):
        client.signal(PING)
        client.expect(PONG)
    site["home"].resume()
    client.expect(FIN_ACK)
    client.acknowledge()
    assert proxy.wait_ended() == 0


def test_a_new_client_with_another_address_is_sent_there(site):
    proxy = site.proxy()
    first = site.connect(proxy)
    begin_stop(proxy)
    first.expect(DRAIN)
    late = site.connect(proxy, hello=None)
    late.send(pack(HELLO, 0, None, {"version": [1, 0], "role": "client", "sender": 7, **CLOSE}))
    answer = late.receive()
    assert (answer[0], answer[3].get("code")) == (REJECT, shardbus.NotReady.code)


@pytest.mark.parametrize("silent_after", [DRAIN, DONE])
@pytest.mark.parametrize("timer", [
    pytest.param({"leave_timeout": "3s"}, id="deadline"),
    pytest.param({"ping_interval": "1s"}, id="pings", marks=pytest.mark.full)])
def test_an_idle_client_that_never_answers_is_no_loss(site, timer, silent_after):
    proxy = site.proxy(**timer)
    client = site.connect(proxy)
    begin_stop(proxy)
    client.expect(DRAIN)
    if silent_after == DONE:
        client.signal(FIN)
        client.expect(FIN_ACK, DONE)
    assert (proxy.wait_ended(), cut_work(proxy)) == (0, {})
    site.wait_settled()


@pytest.mark.parametrize("asks", [0, 1])
def test_a_client_that_vanishes_is_not_awaited(site, asks):
    proxy = site.proxy()
    with Proxy(int(proxy.address.rpartition(":")[2])) as link:
        client = site.connect(link, asks)
        begin_stop(proxy)
        client.expect(DRAIN)
    assert proxy.wait_ended() == 0


@pytest.mark.parametrize("delay", DELAYS)
@pytest.mark.parametrize("hello", [CLOSE, {}], ids=["with the feature", "without it"])
def test_a_slow_reader_gets_every_reply(site, hello, delay):
    proxy = site.proxy()
    client = site.connect(proxy, 16, hello, size=1_000_000, RCVHWM=1, RCVBUF=65536)
    begin_stop(proxy)
    if hello:
        client.finish_calls()
    site.open()
    keeps_running(proxy, delay)
    client.expect_replies(16, size=1_000_000)
    if hello:
        client.acknowledge()
    assert proxy.wait_ended() == 0


@pytest.mark.parametrize("delay", DELAYS)
@pytest.mark.parametrize("hello", [{}, None], ids=["without the feature", "without HELLO"])
def test_an_older_client_gets_its_slow_replies(site, hello, delay):
    proxy = site.proxy()
    client = site.connect(proxy, 3, hello)
    begin_stop(proxy)
    if hello is not None:
        client.expect(GOODBYE)
    keeps_running(proxy, delay)
    site.open()
    client.expect_replies(3)
    assert proxy.wait_ended() == 0


@pytest.mark.parametrize("delay", DELAYS)
def test_all_nodes_stop_at_once_and_answer_what_they_accepted(site, delay):
    proxy, _ = site.proxy(), site.node("idle")
    client = site.connect(proxy, asks=1)
    begin_stop(*site)
    keeps_running(proxy, delay)
    site.open()
    kinds = []
    while DONE not in kinds:
        kinds.append(client.receive()[0])
        if kinds[-1] == DRAIN:
            client.signal(FIN)
    client.signal(GOODBYE)
    assert sorted(kinds) == [REPLY, DRAIN, FIN_ACK, DONE]
    assert [node.wait_ended() for node in site] == [0, 0, 0]


def add_to_counters(client):
    for number in range(50):
        client.send(tell(f"c{number}", "add", ONE, "counter", GREETED))


def totals(node):
    return {node.ask("counter", f"c{number}", "get") for number in range(50)}


def test_two_nodes_stop_at_once_and_lose_no_tell(site):
    *leavers, last = (site.node(name, builtin_types="true") for name in "abc")
    clients = [site.connect(node) for node in leavers]
    for client in clients:
        add_to_counters(client)
    begin_stop(*leavers)
    for client in clients:
        add_to_counters(client)
        client.finish_calls()
    for client in clients:
        client.acknowledge()
    assert [node.wait_ended() for node in leavers] == [0, 0]
    assert totals(last) == {4}


@pytest.mark.parametrize("victim", ["home", "idle"])
def test_the_stop_ends_although_a_peer_is_killed(site, victim):
    proxy, _ = site.proxy(), site.node("idle")
    client = site.connect(proxy, asks=1)
    site[victim].pause()
    begin_stop(proxy)
    client.expect(DRAIN)
    client.signal(FIN)
    site[victim].kill()
    site.open()
    answer, confirmation = sorted(client.receive() for _ in range(2))
    assert confirmation[0] == FIN_ACK
    assert answer[3] == (shardbus.UnknownOutcome.code if victim == "home" else msgpack.packb(b""))
    client.acknowledge()
    assert proxy.wait_ended() == 0


@pytest.mark.parametrize("delay", DELAYS)
def test_a_lone_durable_node_stores_all_that_came_before_fin(site, tmp_path, delay):
    node = site.node("lone", builtin_types="true", builtin_persistence="state",
                     store=f"sqlite:{tmp_path}/store.db", store_timeout="60s")
    client = site.connect(node)
    for _ in range(10):
        add_to_counters(client)
    begin_stop(node)
    client.expect(DRAIN)
    keeps_running(node, delay)
    add_to_counters(client)
    client.signal(FIN)
    client.expect(FIN_ACK)
    client.acknowledge()
    assert node.wait_ended() == 0
    assert totals(node.start()) == {11}


def test_a_lone_durable_node_stops_under_a_load_that_never_pauses(site, tmp_path):
    node = site.node("lone", builtin_types="true", builtin_persistence="state",
                     store=f"sqlite:{tmp_path}/store.db", store_timeout="60s")
    client, sent, kinds = site.connect(node, hello=CLOSE | {"addresses": 1}), 0, []

    def exchange():
        nonlocal sent
        while DRAIN not in kinds and sent - len(kinds) < 256:
            sent += 1
            client.send(pack(ASK, GREETED, sent, "counter", b"c", "add", None, None, 600_000, 0,
                             None, ONE))
        kinds.append(client.receive()[0])
        if kinds[-1] == DRAIN:
            client.signal(FIN)

    exchange()
    node.daemon.terminate()
    while kinds[-1] != DONE:
        assert kinds[-1] in (REPLY, DRAIN, FIN_ACK) and sent < 50_000, (kinds[-1], sent)
        exchange()
    client.signal(GOODBYE)
    assert node.wait_ended() == 0
    assert node.start().ask("counter", "c", "get") == kinds.count(REPLY) == sent


@pytest.mark.parametrize("hello", [CLOSE, pytest.param({}, marks=pytest.mark.full)])
def test_a_deadline_that_cuts_forwarded_asks_counts_them(site, hello):
    proxy = site.proxy(leave_timeout="3s")
    client = site.connect(proxy, 3, hello)
    begin_stop(proxy)
    if hello:
        client.finish_calls()
    assert (proxy.wait_ended(), sum(cut_work(proxy).values())) == (6, 3)
    wait_until(site.agree, "the node is removed")
