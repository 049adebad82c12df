"""Clients and workers whose node stays alive but withholds credit."""

import asyncio
import collections
import contextlib
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from daemons import SOURCE, environment
from fake_broker import ASK, CREDIT, ERROR, NODE, PING, REPLY, TELL, FakeBroker, pack
from raw_peer import wait_until
from shardbus import wire
from shardbus.session import answer_backlog, final_flush, owners
from shardbus.session.session import Call, Session, Settings
from shardbus.worker import worker
from turn_broker import ACTIVATE, DONE, EXPIRED, INVOKE, TurnBroker


class Starving(TurnBroker):
    """Like a real node, it takes replies beyond the credit."""

    def __init__(self, features, lease_ms):
        super().__init__(credit=(0, 0))
        self.features, self.grants, self.lease_ms = features, False, lease_ms

    def _take_counted(self, peer, session, envelope, size, empty):
        if envelope[0] not in (REPLY, ERROR):
            super()._take_counted(peer, session, envelope, size, empty)

    def call(self, method, value=None, entity=1, tell=False, left=0):
        turn = next(self._turns)
        port, name = None if tell else [NODE[2], turn * 1000], str(entity).encode()
        if self.features:
            calls = [[port, method, left, None, pack(value)]]
            self.send_to_all(pack([INVOKE, 0, None, turn, entity, "probe", name, False, calls]))
        else:
            self.send_to_all(pack([TELL if tell else ASK, 0, port, "probe", name, method, None,
                                   None, left, 0, None, pack(value)]))
        return turn

    def open_up(self):
        self.grants = True
        self.grant(1 << 20)


class Probe:
    ran = None

    def __init__(self, ctx):
        self.ctx = ctx

    def save(self):
        return 0

    def load(self, state):
        pass

    def fetch(self, size):
        self.ran["fetch"] += 1
        return bytes(size)

    def note(self):
        self.ran["note"] += 1

    def flood(self):
        with pytest.raises(shardbus.Overloaded):
            while True:
                self.ctx.entity("echo", "e").tell("x")
                self.ran["told"] += 1
        self.ran["refused"] += 1

    def feed(self, count):
        for _ in range(count):
            self.ctx.entity("probe", "2").tell_wait("note")
        self.ran["fed"] += 1


@contextlib.contextmanager
def hosted(features, threads=4, lease_ms=200, **options):
    ran = collections.Counter()
    probe = shardbus.host("probe", **options)(type("Probe", (Probe,), {"ran": ran}))
    with Starving(features, lease_ms) as node:
        with shardbus.Worker(node.address, [probe], threads=threads) as own:
            try:
                yield node, own, ran
            finally:
                node.open_up()


@pytest.fixture(name="features", params=[["lifecycle"], []], ids=["lifecycle", "0.1.0"])
def fixture_features(request):
    return request.param


def settle(node, ran):
    """Returns once the worker has looked at everything that was sent before."""
    before = ran["note"]
    node.call("note", entity=1_000_000, tell=True)
    wait_until(lambda: ran["note"] > before, "a tell runs")
    pings = node.seen[PING]
    node.wait_until(lambda: node.seen[PING] >= pings + 2)


# --- a worker's replies ---


@pytest.mark.parametrize("entities", [1, 100])
def test_asks_wait_for_room_for_replies_and_none_is_lost(features, entities, monkeypatch):
    monkeypatch.setattr(answer_backlog, "MAX_BYTES", 100_000)
    with hosted(features) as (node, _, ran):
        turns = [node.call("fetch", 10_000, number % entities) for number in range(100)]
        wait_until(lambda: ran["fetch"] >= 10, "the queue fills")
        settle(node, ran)
        assert ran["fetch"] <= 14 and not node.answers  # the four threads may have started one
        node.open_up()
        node.wait_until(lambda: len(node.answers) == 100, 60)
        assert all(node.answers[turn] == {0: bytes(10_000)} for turn in turns)
        assert ran["fetch"] == 100 and node.welcomed == 1


def test_small_replies_are_limited_in_number(features, monkeypatch):
    monkeypatch.setattr(answer_backlog, "MAX_COUNT", 10)
    with hosted(features) as (node, _, ran):
        for _ in range(30):
            node.call("fetch", 1)
        wait_until(lambda: ran["fetch"] >= 10, "the queue fills")
        settle(node, ran)
        assert ran["fetch"] == 10
        node.open_up()
        node.wait_until(lambda: len(node.answers) == 30)


def test_a_waiting_ask_expires_and_frees_the_tells_behind_it(features, monkeypatch):
    monkeypatch.setattr(answer_backlog, "MAX_COUNT", 1)
    with hosted(features) as (node, _, ran):
        node.call("fetch", 1)
        late = node.call("fetch", 1, left=200)
        node.call("note", tell=True)
        wait_until(lambda: ran["note"], "the tell runs")
        assert ran["fetch"] == 1
        assert not features or node.outcome(late) == EXPIRED


def test_a_lost_session_empties_the_queue(features, monkeypatch):
    monkeypatch.setattr(answer_backlog, "MAX_COUNT", 1)
    with hosted(features) as (node, own, ran):
        node.call("fetch", 1)
        wait_until(lambda: own.link.session.answers.full, "the queue fills")
        node.forget_sessions()
        node.wait_until(lambda: node.welcomed == 2)
        node.call("fetch", 1, entity=2)
        wait_until(lambda: ran["fetch"] == 2, "the next ask runs")


def test_durable_replies_beyond_the_credit_count_until_the_node_has_read_them(monkeypatch):
    monkeypatch.setattr(answer_backlog, "MAX_BYTES", 10_000)
    with hosted(["lifecycle", "durable"], lease_ms=0, persistence="state") as (node, own, ran):
        node.pongs = False
        node.send_to_all(pack([ACTIVATE, 0, None, 0, 1, "probe", b"1", pack([0, 0, 0, None, []])]))
        turns = [node.call("fetch", 6000) for _ in range(20)]
        wait_until(lambda: own.link.session.answers.full and node.seen[PING], "the worker waits")
        assert ran["fetch"] == 2
        node.pongs = True
        node.send_to_all(wire.envelope(wire.Kind.PONG))
        assert [node.outcome(turn) for turn in turns] == [DONE] * 20


# --- tells from handlers ---


def test_a_handlers_tell_is_refused_or_delivered(features, monkeypatch):
    monkeypatch.setattr(worker, "MAX_WAITING", 50)
    with hosted(features) as (node, own, ran):
        node.call("flood", tell=True)
        wait_until(lambda: ran["refused"], "the handler gets Overloaded")
        settle(node, ran)
        node.open_up()
        own.flush(30)
        assert node.seen[TELL] == ran["told"] > 0 and node.welcomed == 1


def test_tell_wait_leaves_a_thread_to_the_entity_that_it_waits_for(monkeypatch):
    monkeypatch.setattr(worker, "MAX_WAITING", 5)
    with hosted(["lifecycle"], threads=1) as (node, own, ran):
        node._route = lambda *_: None
        node.call("feed", 20, tell=True)
        wait_until(lambda: own.link.queue._blocked, "the only thread waits")
        node.call("note", entity=2, tell=True)
        wait_until(lambda: ran["note"], "the target runs")
        assert not ran["fed"]
        node.open_up()
        node.wait_until(lambda: node.seen[TELL] == 20)


# --- a session without credit ---


@pytest.mark.parametrize("role", ["client", "worker"])
def test_tells_outlast_an_hour_without_credit(role):
    def sent():
        return [item.kind for frame in session.take_frames() for item in wire.read_frame(frame)]

    session = Session(Settings(role, 1))
    session.connected(0.0)
    session.receive([pack([11, 0, None, {"session": 1, "node": NODE, "credit": [0, 0],
                                         "ping_ms": 2000}])], 0.0)
    for _ in range(3):
        session.call(Call("echo", b"e", "x", b""), 0.0)
    for now in range(2, 3600, 2):
        session.tick(now)
        assert sent() == [PING]
        session.receive([wire.envelope(wire.Kind.PONG)], now)
    session.receive([pack([CREDIT, 0, None, 3, 1000])], 3600.0)
    assert sent() == [TELL] * 3


@pytest.fixture(name="live")
def fixture_live(monkeypatch):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.05)
    monkeypatch.setattr(owners, "TABLE_PATIENCE", 0)
    with FakeBroker(credit=(0, 0), ping_ms=60_000) as node:
        node.grants = False
        yield node


def tell_three(bus):
    for _ in range(3):
        bus.entity("echo", "e").tell("x")
    return bus


@pytest.mark.parametrize("route", ["any", "owners", "worker"])
def test_closing_waits_for_a_live_node(live, route, caplog):
    if route == "worker":
        probe = shardbus.host("probe")(type("Probe", (Probe,), {}))
        close = tell_three(shardbus.Worker(live.address, [probe]).start()).stop
    else:
        close = tell_three(shardbus.connect(live.address, route=route)).close
    with ThreadPoolExecutor() as pool:
        closed = pool.submit(close)
        try:
            wait_until(lambda: "take 3 more tell(s)" in caplog.text, "the wait is logged")
            assert not closed.done()
        finally:
            live.grant(3)
        closed.result(30)
    live.wait_until(lambda: live.seen[TELL] == 3)


def test_closing_gives_up_on_a_node_that_stops_responding(live, caplog):
    live.ping_ms = 50
    bus = tell_three(shardbus.connect(live.address))
    live.silent = True
    bus.close()
    assert "stopped with 3 tells undelivered" in caplog.text


def test_close_takes_a_timeout(live, caplog):
    tell_three(shardbus.connect(live.address)).close(timeout=0.1)
    assert "stopped with 3 tells undelivered" in caplog.text


def test_a_cancelled_aclose_stops_waiting(live, caplog):
    async def scenario():
        bus = tell_three(await shardbus.connect_async(live.address))
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(bus.aclose(), 0.1)

    asyncio.run(scenario())
    assert "stopped with 3 tells undelivered" in caplog.text


@pytest.mark.parametrize("ending, interrupted", [("", False), ("bus.close()", True)])
def test_a_process_waits_for_credit_until_it_is_interrupted(live, ending, interrupted):
    program = f"""if True:
        import signal, shardbus
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        shardbus.session.final_flush.PATIENCE = 0.05
        bus = shardbus.connect({live.address!r})
        bus.entity("echo", "e").tell("x")
        {ending}"""
    with subprocess.Popen([sys.executable, "-c", program], stderr=subprocess.PIPE, text=True,
                          env=environment(PYTHONPATH=str(SOURCE / "bindings/python"))) as child:
        watchdog = threading.Timer(30, child.kill)
        watchdog.start()
        assert "take 1 more tell(s)" in child.stderr.readline()
        child.terminate() if interrupted else live.grant(1)
        rest = child.stderr.read()
        watchdog.cancel()
    if interrupted:
        assert "1 tell undelivered" in rest
    else:
        live.wait_until(lambda: live.seen[TELL] == 1)
