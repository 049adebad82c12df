"""The corners of a change of nodes (lib/wire/CLOSE.md), in each package against mock nodes."""

import contextlib
import socket
from concurrent.futures import wait

import msgpack
import pytest
import zmq
from mock_node import (
    ACTIVATE,
    CANCEL,
    COMPLETED,
    DEACTIVATE,
    DROP,
    EFFECT,
    FEATURES,
    INVOKE,
    OFFER,
    PATIENCE_MS,
    MockNode,
)
from raw_peer import ASK, DONE, FIN_ACK, GOODBYE, PING, PONG, REJECT, REPLY, TELL
from recorder import LONG, Target
from runners import LANGUAGES, PATIENCE, embeds_node
from scripts import step, unique
from tap import HEADERS

MOVED, METHOD = 0, 5
SAVE, KEEP = 3, 4
NOT_READY = [REJECT, 0, None, {"code": 21, "retry_after_ms": 3_600_000}]
OVERLOADED = [REJECT, 0, None, {"code": 6, "retry_after_ms": 3_600_000}]
NOTE = {"type": "other", "id": "x", "method": "note", "steps": []}


class Scene(contextlib.ExitStack):
    """A client or worker starts at `old`, which is the only node that listens until then."""

    def __init__(self, runner):
        super().__init__()
        self.runner, self.label, self.features = runner, unique(), FEATURES
        self.old, self.new = self.node().listen(), self.node()
        self.addresses = [self.old.address, self.new.address]

    def node(self):
        return self.enter_context(MockNode())

    def _open(self, do, credit, **fields):
        opened = self.runner.start(do, addresses=self.addresses, **LONG, **fields)
        self.old.accept(credit, self.features)
        assert opened.result(PATIENCE) == {}
        self.new.listen()

    def connect(self):
        self._open("connect", 1000, client=self.label)
        self.callback(self.runner.start, "close", client=self.label, timeout_ms=1)
        return Target(self.runner, self.label)

    def host(self, credit=1000):
        self._open("host", credit, worker=self.label, scripted="t", methods=["spawn"])
        self.callback(self.stop, 1)

    def stop(self, deadline_ms=600_000):
        return self.runner.start("stop", worker=self.label, deadline_ms=deadline_ms)

    def leave_work(self, node, type_name):
        """Runs a handler. Returns a function that lets its background work send a tell."""
        gate = unique()
        if type_name != "t_none":
            node.turn(ACTIVATE, type_name, 1, msgpack.packb([0, 0, 0, None, []]))
        node.turn(*run(type_name, 1, step("tell_later", gate, **NOTE), method="spawn"))

        def tell():
            self.runner.call("open", name=gate)
            self.runner.take_event(event="told", name=gate)

        return tell


def run(type_name, activation, *steps, port=None, method="run"):
    return INVOKE, type_name, activation, False, [[port, method, 0, None, msgpack.packb(steps)]]


@pytest.fixture(params=[name for name in LANGUAGES if not embeds_node(name)])
def scene(runners, request):
    with Scene(runners[request.param]) as made:
        yield made


@pytest.mark.parametrize("role", ["connect", pytest.param("host", marks=pytest.mark.full)])
def test_silent_addresses_are_passed_and_only_one_node_gets_a_hello(scene, role):
    # A second for each would exceed the patience.
    silent, other = [scene.enter_context(socket.socket()) for _ in range(70)], scene.node()
    for one in silent:
        one.bind(("127.0.0.1", 0))
    scene.addresses[1:1] = [*(f"127.0.0.1:{one.getsockname()[1]}" for one in silent), other.address]
    getattr(scene, role)()
    for one in (*silent[1:], other):
        one.listen()
    scene.old.drain(FIN_ACK)
    ready, _, _ = zmq.select([scene.new.socket, other.socket], [], [], PATIENCE_MS / 1000)
    assert len(ready) == 1
    chosen, spared = (other, scene.new) if other.socket in ready else (scene.new, other)
    chosen.accept()
    assert not chosen.has(GOODBYE) and not spared.socket.poll(0)


def test_the_pause_that_a_leaving_node_advises_does_not_delay_a_move(scene):
    scene.connect()
    scene.old.drain(FIN_ACK)
    for node in (scene.new, scene.old):
        node.hello()
        node.say(NOT_READY)
    scene.new.accept()


def test_a_goodbye_in_place_of_the_confirmation_frees_new_calls(scene):
    target = scene.connect()
    scene.old.drain()
    scene.new.accept()
    target.start("ask", "get")
    scene.old.say(GOODBYE)
    scene.new.take(ASK)


@pytest.mark.parametrize("moved_first", [False, True])
def test_background_work_of_a_durable_entity_tells_through_the_next_node(scene, moved_first):
    scene.host(credit=0)
    tell = scene.leave_work(scene.old, "t_state")
    scene.old.turn(DEACTIVATE, "t_state", 1, MOVED)
    if not moved_first:
        tell()
    scene.old.drain(FIN_ACK, DONE)
    scene.new.accept()
    if moved_first:
        assert not scene.new.has(TELL)
        tell()
    assert "$act" not in (scene.new.take(TELL)[HEADERS] or {})


def test_the_failed_commit_of_another_entity_does_not_cost_it_that_tell(scene):
    scene.host(credit=0)
    tell = scene.leave_work(scene.old, "t_state")
    scene.old.turn(DEACTIVATE, "t_state", 1, MOVED)
    tell()
    scene.old.say([CANCEL, 0, None, 2, True])
    scene.old.drain(FIN_ACK, DONE)
    scene.new.accept()
    assert "$act" not in (scene.new.take(TELL)[HEADERS] or {})


@pytest.mark.parametrize("end", ["discarded", "last_commit_failed", "many_failed", "crashed"])
def test_a_tell_that_may_show_an_uncommitted_change_does_not_move(scene, end):
    scene.host(credit=0)
    tell = scene.leave_work(scene.old, "t_state")
    if end.endswith("failed"):
        scene.old.turn(DEACTIVATE, "t_state", 1, MOVED)
    tell()
    if end != "crashed":
        scene.old.say([CANCEL, 0, None, 1, True])
        for first in range(2, 17_000 if end == "many_failed" else 2, 500):  # too many to remember
            scene.old.say(*([CANCEL, 0, None, first + more, True] for more in range(500)))
        scene.old.drain(FIN_ACK, DONE)
    else:
        scene.old.close()
    scene.new.accept()
    assert not scene.new.has(TELL)


def test_a_node_without_drops_is_not_asked_to_keep_an_entity(scene):
    scene.host()
    scene.leave_work(scene.old, "t_state")()
    scene.old.take(TELL)
    assert not scene.old.has(EFFECT)


def leave_unseen_work(scene, **fields):
    """Returns the gate at which code that the worker cannot see tells for the entity 1."""
    scene.features, gate = [*FEATURES, "drop"], unique()
    scene.host()
    scene.old.turn(ACTIVATE, "t_state", 1, msgpack.packb([0, 0, 0, None, []]))
    scene.old.turn(*run("t_state", 1, step("tell_on_open", gate, **NOTE, **fields)))
    assert not scene.old.has(EFFECT)
    return gate


@pytest.mark.parametrize("scene", ["go", "java", "typescript"], indirect=True)
@pytest.mark.parametrize("committed", [True, False])
def test_a_dropped_entity_tells_through_the_next_node_unless_its_commit_failed(scene, committed):
    gate = leave_unseen_work(scene)
    scene.old.say([DROP, 0, None, [7, 1]], *[] if committed else [[CANCEL, 0, None, 1, True]])
    assert not scene.old.has(COMPLETED)
    scene.old.drain(FIN_ACK, DONE)
    scene.new.accept(features=scene.features)
    scene.runner.call("open", name=gate)
    scene.runner.take_event(event="told", name=gate)
    assert scene.new.has(TELL) == committed
    assert not scene.new.has(EFFECT)


@pytest.mark.parametrize("scene", ["typescript"], indirect=True)
def test_a_drop_that_crosses_a_keep_refuses_the_tell_that_shows_an_unsaved_change(scene):
    scene.runner.call("open", name=leave_unseen_work(scene, amount=5))
    assert [scene.old.take(EFFECT)[4] for _ in range(2)] == [KEEP, SAVE]
    scene.old.say([DROP, 0, None, [1]])
    stopped = scene.stop()
    scene.old.take(OFFER)
    assert not scene.old.has(TELL)
    scene.old.drain(FIN_ACK, DONE)
    assert stopped.result(PATIENCE) == {}


def test_a_call_that_awaits_the_confirmation_delays_only_its_own_entity(scene):
    """The old node may be waiting for the very shard that the next one is moving."""
    scene.host()
    scene.old.turn(*run("t_none", 1, step("tell", **NOTE)))
    scene.old.take(TELL)
    scene.old.drain()
    scene.new.accept()
    scene.leave_work(scene.new, "t_state")()
    scene.new.start(DEACTIVATE, "t_state", 1, MOVED)
    scene.new.turn(*run("t_none", 2, port=[1, 1]))
    scene.new.take(REPLY)
    scene.new.turn(DEACTIVATE, "t_none", 2, MOVED)
    assert not scene.new.has(TELL) and not scene.new.has(COMPLETED)
    scene.old.say(FIN_ACK)
    scene.new.take(TELL)
    scene.new.take(COMPLETED)


def stop_with_a_tell(scene, credit, last_host=False):
    """Returns the future of a stop that the node has answered with DRAIN."""
    scene.host(credit)
    tell = scene.leave_work(scene.old, "t_none")
    scene.old.turn(DEACTIVATE, "t_none", 1, MOVED)
    tell()
    if credit:
        scene.old.take(TELL)
    stopped = scene.stop()
    scene.old.take(OFFER)
    scene.old.drain(last_host=last_host)
    return stopped


def accept_without_types(node):
    hello = node.accept()
    assert not hello.get("types")
    if hello["role"] == "worker":
        node.take(OFFER)
        node.say(GOODBYE)


def take_last_tell(node, stopped):
    assert node.take(TELL)[METHOD] == "note"
    while node.take(PING, GOODBYE)[0] == PING:
        node.say(PONG)
    assert stopped.result(PATIENCE) == {}


def test_a_worker_that_stops_with_its_node_offers_the_next_one_no_types(scene):
    stopped = stop_with_a_tell(scene, credit=0)
    accept_without_types(scene.new)
    scene.old.say(FIN_ACK, DONE)
    take_last_tell(scene.new, stopped)


def test_a_stop_reports_the_tells_that_a_dying_node_has_not_confirmed(scene):
    stopped = stop_with_a_tell(scene, credit=1000)
    scene.old.close()
    assert stopped.result(PATIENCE).get("error") in ("undelivered", "unknown_outcome", "stopped")


@pytest.mark.full
def test_a_stop_reports_the_tells_that_its_deadline_cuts(scene):
    scene.host(credit=0)
    tell = scene.leave_work(scene.old, "t_none")
    scene.old.turn(DEACTIVATE, "t_none", 1, MOVED)
    tell()
    scene.old.drain(FIN_ACK, DONE)
    scene.old.take(GOODBYE)
    assert scene.stop(1).result(PATIENCE).get("error") not in (None, "runner")


@pytest.mark.parametrize("last_host", [False, True])
def test_a_stop_that_only_cuts_the_search_for_a_node_is_clean(scene, last_host):
    scene.host()
    scene.old.drain(FIN_ACK, DONE, last_host=last_host)
    scene.old.take(GOODBYE)
    scene.new.hello()
    assert scene.stop(50).result(PATIENCE) == {}


def serve_last_call(node, stopped, goodbye=GOODBYE):
    """The worker has to repeat its stop, with the time that is left, and to await the answer."""
    types, time_left = node.take(OFFER)[3:]
    assert types == [] and 0 < time_left <= 600_000
    steps = msgpack.packb([step("tell", **NOTE)])
    node.turn(INVOKE, "t_none", 1, False, [[[1, 1], "run", 0, {"$chain": []}, steps]])
    node.take(TELL)
    node.take(REPLY)
    node.turn(DEACTIVATE, "t_none", 1, MOVED)
    assert not stopped.done()
    node.say(goodbye)
    while node.take(PING, GOODBYE)[0] == PING:
        node.say(PONG)
    assert stopped.result(PATIENCE) == {}


def test_a_last_host_whose_stop_crosses_the_drain_finishes_at_the_next_node(scene):
    scene.host()
    stopped = scene.stop()
    scene.old.take(OFFER)
    scene.old.drain(last_host=True)
    hello = scene.new.accept()
    assert hello["stopping"] and hello["types"] and hello["behaviours"]
    scene.old.say(GOODBYE, FIN_ACK, DONE)
    scene.old.take(GOODBYE)
    serve_last_call(scene.new, stopped)


def stop_between_nodes(scene):
    """Only the old node is left. It refuses the worker until that says that it is stopping."""
    scene.host()
    scene.new.close()
    scene.old.drain(FIN_ACK, DONE, last_host=True)
    scene.old.take(GOODBYE)
    assert "stopping" not in scene.old.hello()
    stopped = scene.stop()
    scene.old.say(NOT_READY)
    while not scene.old.hello().get("stopping"):
        scene.old.say(NOT_READY)
    return stopped


def test_a_last_host_that_stops_between_nodes_returns_for_its_backlog(scene):
    stopped = stop_between_nodes(scene)
    scene.old.welcome()
    serve_last_call(scene.old, stopped)


def test_a_last_host_does_not_wait_for_its_deadline_if_no_node_is_left(scene):
    stopped = stop_between_nodes(scene)
    scene.old.close()
    assert stopped.result(PATIENCE) == {}


def test_a_last_host_gives_up_when_every_node_rejects_it(scene):
    stopped = stop_between_nodes(scene)
    scene.old.say(NOT_READY)
    assert stopped.result(PATIENCE) == {}


def test_a_last_host_that_has_given_up_still_sends_its_tells(scene):
    stopped = stop_with_a_tell(scene, credit=0, last_host=True)
    scene.old.say(FIN_ACK, DONE)
    for node in (scene.new, scene.old):
        assert node.hello()["stopping"]
        node.say(NOT_READY)
    scene.old.close()
    accept_without_types(scene.new)
    take_last_tell(scene.new, stopped)


def test_a_last_host_can_be_sent_away_again(scene):
    stopped = stop_between_nodes(scene)
    scene.old.welcome()
    scene.old.take(OFFER)
    scene.old.drain(GOODBYE, FIN_ACK, DONE, last_host=True)
    scene.old.take(GOODBYE)
    assert scene.old.accept()["stopping"]
    serve_last_call(scene.old, stopped)


def test_the_stop_of_a_last_host_ends_the_pause_between_attempts(scene):
    scene.host()
    scene.old.drain(FIN_ACK, DONE, last_host=True)
    for node in (scene.new, scene.old):
        node.hello()
        node.say(OVERLOADED)
    scene.old.take(GOODBYE)
    scene.new.close()
    stopped = scene.stop()
    while not scene.old.hello().get("stopping"):
        scene.old.say(OVERLOADED)
    scene.old.welcome()
    serve_last_call(scene.old, stopped)


@pytest.mark.parametrize("scene", ["go", "java", "typescript"], indirect=True)
def test_a_last_host_reports_the_losses_of_a_session_that_it_asked_for_before_its_stop(scene):
    scene.host()
    scene.old.drain(FIN_ACK, DONE, last_host=True)
    scene.new.hello()
    stopped = scene.stop()
    assert not scene.runner.call("lost", worker=scene.label)["lost"]
    scene.new.welcome()
    serve_last_call(scene.new, stopped, [GOODBYE, 0, None, {"t_none": 2}])
    assert scene.runner.call("lost", worker=scene.label)["lost"] == {"t_none": 2}


def test_a_stop_awaits_the_answer_to_a_hello_after_a_crash(scene):
    """The next node sends work as soon as it has the HELLO."""
    scene.host()
    scene.old.close()
    scene.new.hello()
    stopped = scene.stop()
    assert not wait([stopped], 0.3).done
    scene.new.welcome()
    serve_last_call(scene.new, stopped)


def test_two_stops_at_once_both_return(scene):
    scene.host()
    first = scene.stop()
    scene.old.take(OFFER)
    second = scene.stop()
    assert not scene.old.has(GOODBYE)
    scene.old.drain(FIN_ACK, DONE)
    assert first.result(PATIENCE) == second.result(PATIENCE) == {}
