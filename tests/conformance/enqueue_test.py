"""Stored tells from the client of each language. The model-based test covers their receivers."""

import contextlib

import pytest
import shardbus
from daemons import Daemon
from processes import Site
from raw_peer import ERROR, FakeNode, ask_once
from recorder import LONG, Recorder, Target, reply_of
from runners import PATIENCE
from scripts import Stage, unique
from waiting import wait_until

NO_SUCH_TYPE = 4


@shardbus.host("recorder", shards=2, persistence="state")
class DurableRecorder(Recorder):
    pass


@contextlib.contextmanager
def target_at(runner, address):
    target = Target(runner, unique())
    runner.call("connect", client=target.client, addresses=[address], **LONG)
    try:
        yield target
    finally:
        target.gate.open()
        runner.call("close", client=target.client)


@pytest.fixture(scope="module")
def address(runners):
    with Stage(runners) as stage, shardbus.Worker(stage.node.address, [DurableRecorder]):
        yield stage.node.address


@pytest.fixture
def target(runners, name, address):
    with target_at(runners[name], address) as made:
        yield made


def enqueue(target, value, **fields):
    assert reply_of(target.start("enqueue", "note", value, **fields)) is None


def refusal(target, value=None, **fields):
    result = target.start("enqueue", "note", value, **fields).result(PATIENCE)
    assert result.get("may_have_happened") is False, result
    return result["error"]


def expect_notes(address, target, notes):
    def get():
        return ask_once(address, "recorder", target.id, "get") or []

    wait_until(lambda: notes[-1] in get(), "the last message is handled")
    assert get() == notes


def test_messages_are_acknowledged_while_their_entity_is_busy(address, target):
    notes = [1, "two", b"\xff", {"four": [4.5, None]}, None]
    busy = target.occupy()
    for note in notes:
        enqueue(target, note)
    target.gate.open()
    assert reply_of(busy) == "opened"
    expect_notes(address, target, notes)


def test_an_operation_id_stores_a_message_once(address, target):
    for retry in (False, True):
        enqueue(target, 1, operation="first", retry=retry)
    assert refusal(target, 2, operation="first") == "operation_conflict"
    enqueue(target, 3, retry=True)
    expect_notes(address, target, [1, 3])


def test_messages_to_a_type_without_a_worker_survive_a_crash(runners, name, tmp_path):
    with Site(tmp_path) as site:
        address = site.addresses["a"]
        with target_at(runners[name], address) as target:
            with shardbus.Worker(address, [DurableRecorder]):
                target.ask("note", 0)
            for number in range(1, 5):
                enqueue(target, number)
        site.node.close()
        site.start("a")
        with shardbus.Worker(address, [DurableRecorder]):
            expect_notes(address, target, list(range(5)))


def test_a_node_without_a_store_refuses(runners, name):
    with Daemon() as node, target_at(runners[name], node.ready().address) as target:
        assert refusal(target) == "config_mismatch"


def test_a_node_without_the_feature_is_reported_as_too_old(runners, name):
    with (FakeNode(lambda *_: (ERROR, NO_SUCH_TYPE, "any wording")) as node,
          target_at(runners[name], node.address) as target):
        assert refusal(target) == "version_mismatch"
