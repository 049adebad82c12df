"""The corners of the acknowledged close (lib/wire/CLOSE.md), against scripted nodes."""

import concurrent.futures
import contextlib
import queue
import signal
import socket

import pytest
import shardbus
from daemons import PATIENCE
from fake_broker import ASK, CREDIT, GOODBYE, HELLO, NO_SESSION, OFFER, PING, PONG, REPLY, pack
from keyed import fixture_keys  # noqa: F401
from shardbus.session import final_flush
from waiting import wait_until
from watch_broker import WatchBroker

DRAIN, FIN, FIN_ACK, DONE = range(23, 27)
NOT_READY = {"code": shardbus.NotReady.code, "retry_after_ms": 3_600_000}
PORTS = queue.SimpleQueue()


class Node(WatchBroker):
    def __init__(self, **options):
        super().__init__(**options)
        self.features.append("close")
        self.answers_offer = True
        self.drained = None  # the connection
        self.unanswered = []  # correlations

    @property
    def methods(self):
        return [message[0] for message in self.messages]

    def drain(self, *following):
        self.drained, fins = list(self._sessions)[-1], self.seen[FIN]
        self.say([DRAIN, 0, None], *following)
        self.wait_seen(FIN, fins + 1)

    def say(self, *envelopes):
        frame = b"".join(pack([one, 0, None] if type(one) is int else one) for one in envelopes)
        self.do(lambda: self._router.send_multipart([self.drained, frame]))

    def wait_seen(self, kind, count=1):
        self.wait_until(lambda: self.seen[kind] >= count)

    def wait_methods(self, *methods):
        self.wait_until(lambda: len(self.messages) >= len(methods))
        assert self.methods == list(methods)

    def settle(self):
        """Returns once the peer has sent all that it is willing to send."""
        self.wait_until(lambda: self.welcomed)
        for _ in range(2):
            pongs = self.seen[PONG]
            self.send_to_all(pack([PING, 0, None]))
            self.wait_seen(PONG, pongs + 1)

    def _take(self, peer, envelope, size, empty):
        if envelope[0] == ASK and envelope[5] == "never":
            self.unanswered.append(envelope[2])
        if envelope[0] != OFFER or self.answers_offer:
            super()._take(peer, envelope, size, empty)


@shardbus.host("probe")
class Probe:
    def keep(self, port: shardbus.ReplyPort):
        PORTS.put(port)

    def get(self):
        return 1


class Scene(contextlib.ExitStack):
    def node(self, **options):
        return self.enter_context(Node(**options))

    def connect(self, *nodes, **options):
        bus = shardbus.connect([getattr(one, "address", one) for one in nodes], timeout=PATIENCE,
                               **options)
        self.callback(bus.close, 0)
        return bus, bus.entity("echo", "e")

    def worker(self, *nodes):
        worker = shardbus.Worker([one.address for one in nodes], [Probe]).start(PATIENCE)
        self.callback(worker.link.abort)
        return worker

    def later(self, function, *arguments):
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self.callback(pool.shutdown, wait=False)
        return pool.submit(function, *arguments)


@pytest.fixture
def scene(monkeypatch):
    monkeypatch.setattr("shardbus.worker.worker.new_sender", lambda: 6)  # picks the first address
    monkeypatch.setattr("shardbus.session.owners.TABLE_PATIENCE", 0)
    with Scene() as running:
        yield running


@pytest.fixture(params=["any", "owners"])
def route(request):
    return request.param


def open_ask(node, entity):
    count, ask = len(node.unanswered), entity.ask_future("never", timeout=None)
    node.wait_until(lambda: len(node.unanswered) > count)
    return ask, [REPLY, 0, node.unanswered[-1], pack("late")]


def test_calls_move_in_order_after_the_acknowledgement_while_asks_stay_open(scene, route):
    a, b = scene.node(credit=(2, 1 << 20)), scene.node()
    a.grants = a.pongs = False
    bus, echo = scene.connect(a, b, route=route)
    slow, reply = open_ask(a, echo)
    echo.tell("sent")
    echo.tell("without credit")
    quick = echo.ask_future("quick", 1, PATIENCE)
    a.wait_methods("never", "sent")
    a.drain([CREDIT, 0, None, 100, 1 << 20])
    echo.tell("new")
    b.settle()
    assert not b.methods
    a.say(FIN_ACK)
    bus.flush(PATIENCE)
    assert quick.result() == 1 and b.methods == ["without credit", "quick", "new"]
    a.say(reply, DONE)
    a.wait_seen(GOODBYE)
    assert slow.result(PATIENCE) == "late" and a.methods == ["never", "sent"]
    assert a.greetings[0] == b.greetings[0] and a.greetings[0]["addresses"] == 2
    wait_until(lambda: len(bus.link.session.sessions) == 1)


def test_the_whole_handshake_may_come_in_one_frame(scene, route):
    a, b = scene.node(), scene.node()
    _, echo = scene.connect(a, b, route=route)
    slow, reply = open_ask(a, echo)
    a.drain(FIN_ACK, reply, DONE)
    a.wait_seen(GOODBYE)
    assert (slow.result(PATIENCE), echo.ask("quick", 1, PATIENCE)) == ("late", 1)


def test_an_ask_on_the_old_session_can_be_cancelled_or_time_out(scene, route, monkeypatch):
    a, b = scene.node(), scene.node()
    bus, echo = scene.connect(a, b, route=route)
    timed = echo.ask_future("never", timeout=3600)
    a.wait_methods("never")
    slow, _ = open_ask(a, echo)
    a.drain(FIN_ACK)
    slow.cancel()
    a.wait_withdrawn()
    monkeypatch.setattr(shardbus.clock, "now", lambda now=shardbus.clock.now: now() + 3601)
    bus.link.wake()
    assert isinstance(timed.exception(PATIENCE), shardbus.Timeout)


def test_calls_wait_for_the_first_of_two_nodes_that_drain(scene, route):
    a, b, c = (scene.node() for _ in range(3))
    _, echo = scene.connect(a, b, c, route=route)
    open_ask(a, echo)
    a.reject = NOT_READY
    a.drain()
    echo.tell("next")
    wait_until(lambda: b.welcomed or c.welcomed)
    b, c = (b, c) if b.welcomed else (c, b)
    b.settle()
    b.drain(FIN_ACK, DONE)
    c.settle()
    assert not b.methods and not c.methods
    a.say(FIN_ACK)
    c.wait_methods("next")


@pytest.mark.parametrize("acknowledged", [False, True])
@pytest.mark.parametrize("end", [None, GOODBYE, [NO_SESSION, 0, None, {"code": 12}]])
def test_an_old_session_that_ends_early_fails_only_its_own_calls(scene, route, acknowledged, end):
    a, b = scene.node(), scene.node()
    a.pongs = False
    bus, echo = scene.connect(a, b, route=route)
    slow, _ = open_ask(a, echo)
    echo.tell("sent")
    a.wait_methods("never", "sent")
    a.drain(*[FIN_ACK] * acknowledged)
    quick = echo.ask_future("quick", 1, PATIENCE)
    a.say(end) if end else a.vanish()
    assert isinstance(slow.exception(PATIENCE), shardbus.UnknownOutcome) and quick.result() == 1
    with contextlib.nullcontext() if acknowledged else pytest.raises(shardbus.Undelivered):
        bus.flush(PATIENCE)


def test_addresses_that_are_down_or_reject_cost_no_pause(scene, route, monkeypatch):
    monkeypatch.setattr("shardbus.session.rejections.RECONNECT_PAUSE", 3600)
    monkeypatch.setattr("shardbus.session.session.HELLO_PATIENCE", 3600)
    closed = scene.enter_context(socket.socket())
    closed.bind(("127.0.0.1", 0))
    a, b = scene.node(), scene.node()
    _, echo = scene.connect(a, f"127.0.0.1:{closed.getsockname()[1]}", scene.node(reject=NOT_READY),
                            scene.node(reject={"code": shardbus.Busy.code}), b, route=route)
    a.drain(FIN_ACK)
    assert echo.ask("quick", 1, PATIENCE) == 1 and b.methods == ["quick"]


def test_a_single_address_is_tried_until_its_node_is_back(scene, route):
    a = scene.node()
    _, echo = scene.connect(a, route=route)
    slow, reply = open_ask(a, echo)
    a.reject = NOT_READY
    a.drain(FIN_ACK)
    quick = echo.ask_future("quick", 1, PATIENCE)
    a.wait_seen(HELLO, 3)
    a.reject = None
    assert quick.result() == 1
    a.say(reply, DONE)
    assert slow.result(PATIENCE) == "late"


def test_the_next_node_may_have_another_key(scene, route, keys):
    def node_with(key):
        class Keyed(Node):
            def before_bind(self, context, router):
                router.curve_server, router.curve_secretkey = True, key.secret.encode()

        return scene.enter_context(Keyed())

    a, b = node_with(keys.node), node_with(keys.admit_node("other"))
    _, echo = scene.connect(a, b, route=route, **keys.client())
    slow, reply = open_ask(a, echo)
    a.drain(FIN_ACK)
    assert echo.ask("quick", 1, PATIENCE) == 1 and b.methods == ["quick"]
    a.say(reply, DONE)
    assert slow.result(PATIENCE) == "late"


def test_a_watch_moves_without_a_pause(scene, route, monkeypatch):
    monkeypatch.setattr("shardbus.session.watch_queue.RETRY_PAUSE", 3600)
    a, b = scene.node(), scene.node()
    watch = scene.connect(a, b, route=route)[1].watch("get")
    values = scene.later(lambda: [next(watch), next(watch)])
    a.give(1, b"1")
    a.wait_asked()
    a.drain()
    a.fail(shardbus.Stopped)
    a.say(FIN_ACK)
    assert b.give(2)[3] == b"1" and values.result(PATIENCE) == [1, 2]


def test_closing_in_the_middle_drops_no_tell(scene, route, monkeypatch):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.001)
    a, b = scene.node(), scene.node(reject=NOT_READY)
    bus, echo = scene.connect(a, b, route=route)
    a.reject = NOT_READY
    a.drain()
    echo.tell("last")
    closed = scene.later(bus.close)
    b.wait_seen(HELLO, b.seen[HELLO] + 2)
    b.reject = None
    a.say(FIN_ACK)
    closed.result(PATIENCE)
    assert b.methods == ["last"]


def test_closing_waits_for_a_node_as_long_as_the_user_allows(scene, monkeypatch):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.001)
    a = scene.node()
    bus, echo = scene.connect(a)
    a.reject = NOT_READY
    a.drain(FIN_ACK, DONE)
    echo.tell("last")
    closed = scene.later(bus.close, 3600)
    a.wait_seen(HELLO, a.seen[HELLO] + 2)
    a.reject = None
    closed.result(PATIENCE)
    assert a.methods == ["last"]


def test_a_worker_answers_through_its_next_node(scene):
    a, b = scene.node(credit=(0, 0)), scene.node()
    scene.worker(a, b)
    turns = [a.invoke("keep"), a.invoke("keep"), a.invoke("get")]
    a.outcome(a.deactivate(1))
    a.drain()
    PORTS.get().send("while moving")
    b.settle()
    PORTS.get().send("afterwards")
    b.wait_seen(REPLY, 3)
    assert [b.answers.pop(turn)[0] for turn in turns] == ["while moving", "afterwards", 1]
    assert b.replies(b.invoke("get")) == [1] and not a.answers


def test_a_worker_leaves_credit_for_the_replies_that_it_awaits(scene):
    a, b = scene.node(), scene.node()
    slow, reply = open_ask(a, scene.worker(a, b).entity("echo", "e"))
    a.drain(FIN_ACK)
    assert min(a._sessions[a.drained].worker_credit) > 1 << 40
    a.say(reply)
    assert slow.result(PATIENCE) == "late"


@pytest.mark.parametrize("drained_first", [False, True])
def test_a_stopping_worker_takes_its_replies_and_tells_to_the_next_node(scene, drained_first):
    a, b = scene.node(credit=(0, 0)), scene.node(reject=NOT_READY)
    worker = scene.worker(a, b)
    a.answers_offer, a.reject = False, NOT_READY
    a.outcome(turn := a.invoke("get"))
    worker.entity("echo", "e").tell("last")
    if drained_first:
        a.drain()
    stopped = scene.later(worker.stop, PATIENCE)
    if not drained_first:
        a.wait_seen(OFFER)
        a.drain(GOODBYE)
    wait_until(lambda: worker._protocol.leaving)
    b.wait_seen(HELLO, b.seen[HELLO] + 1)
    b.reject = None
    b.settle()
    assert not b.methods
    a.say(FIN_ACK, DONE)
    assert stopped.result(PATIENCE).clean and b.greetings[0]["types"] == []
    assert b.methods == ["last"] and b.answers == {turn: {0: 1}}


def test_a_stopping_worker_waits_for_credit_for_its_replies(scene, monkeypatch):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.001)
    a = scene.node(credit=(0, 0))
    worker = scene.worker(a)
    a.outcome(turn := a.invoke("get"))
    stopped = scene.later(worker.stop, PATIENCE)
    wait_until(lambda: worker.link._final)
    for _ in range(10):
        a.settle()
    a.grant(1)
    assert stopped.result(PATIENCE).clean and a.replies(turn) == [1]


@pytest.mark.parametrize("credit", [0, 100], ids=["unsent", "unread"])
def test_a_stop_that_cuts_replies_counts_them_and_exits_with_6(scene, monkeypatch, credit):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.001)
    a = scene.node(credit=(credit, 1 << 20))
    a.pongs = False
    worker = scene.worker(a)
    for _ in range(2):
        a.outcome(a.invoke("get"))
    monkeypatch.setattr(worker, "start", lambda _: signal.raise_signal(signal.SIGTERM))
    with pytest.raises(SystemExit, match="6"):
        worker.run(stop_timeout=0.01, fail_on_lost_state=False)
    assert worker.stop() == shardbus.StopReport(undelivered_replies=2)


@shardbus.host("probe")
class Saving(Probe):
    def save(self):
        return 1

    def load(self, state):
        pass


def test_a_state_that_waits_behind_a_cut_reply_counts_as_lost(scene):
    a = scene.node(credit=(0, 0))
    a.answers_offer = False
    worker = shardbus.Worker(a.address, [Saving]).start(PATIENCE)
    scene.callback(worker.link.abort)
    a.outcome(a.invoke("get"))
    stopped = scene.later(worker.stop, PATIENCE)
    a.wait_seen(OFFER)
    a.deactivate(0)
    wait_until(lambda: worker.link.session.waiting == 2)
    a.vanish()
    report = stopped.result(PATIENCE)
    assert report.lost_states == {"probe": 1} and report.undelivered_replies == 1
