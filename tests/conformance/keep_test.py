"""`$keep` and slot ids, which let a node forget an operation id that a retry policy generated."""

import contextlib
import math
import sqlite3
import time

import pytest
from runners import LANGUAGES, PATIENCE, embeds_node
from scripts import Entity, Stage, step, unique, unpacked
from tap import Tap
from waiting import wait_until

TIMEOUT_MS = 600_000
SLOT_PREFIX = b"\xffsl1"
ADD, GET = step("add", amount=5), step("get")


@pytest.fixture(scope="module", params=[name for name in LANGUAGES if not embeds_node(name)])
def tapped(request, runners):
    """Gives a function that makes entities, the client's tap and the worker's tap."""
    with Stage(runners) as stage, Tap(stage.node) as client, Tap(stage.node) as worker:
        runner = runners[request.param]
        runner.call("host", worker="w", scripted="t", **worker.place)
        runner.call("connect", client="c", **client.place)
        yield lambda kind: Entity(runner, "c", f"t_{kind}", unique()), client, worker
        runner.call("close", client="c")
        runner.call("stop", worker="w", deadline_ms=60_000)


def test_every_attempt_names_the_whole_timeout(tapped):
    new, client, _ = tapped
    entity, began = new("state"), time.monotonic()
    ask = entity.start(step("wait", entity.id), ADD, GET, retry=True, timeout_ms=TIMEOUT_MS)
    entity.expect("waiting")
    spent_ms = math.ceil((time.monotonic() - began) * 1000)
    client.cut()
    wait_until(lambda: len(client.headers_for(entity)) > 1, "the ask is repeated")
    entity.runner.call("open", name=entity.id)
    assert unpacked(ask.result(PATIENCE)["value"]) == 5
    [(_, keep)] = {(headers["op"], headers["$keep"]) for headers in client.headers_for(entity)}
    assert isinstance(keep, int) and TIMEOUT_MS - spent_ms <= keep <= TIMEOUT_MS


def test_an_id_of_the_user_is_kept_for_the_full_retention(tapped):
    new, client, _ = tapped
    entity = new("state")
    entity.ask(ADD, retry=True, operation="first")
    entity.ask(ADD, operation="second")
    entity.ask(ADD)
    assert {key for headers in client.headers_for(entity) for key in headers} == {"op"}


@pytest.mark.parametrize("kind", ["none", "state"])
def test_a_handler_does_not_pass_it_on(tapped, kind):
    new, _, worker = tapped
    outer, inner = new(kind), new("state")
    worker.envelopes.clear()
    tell = inner.nested(step("say", inner.id), do="tell")
    assert outer.ask(tell, inner.nested(ADD, GET), retry=True) == 5
    inner.expect("said")
    assert worker.headers_for(inner)
    assert repr(worker.envelopes).count("$keep") == 1  # the outer call's own delivery


def slots(tap, entity):
    """Returns the slot and the use number of each attempt."""
    ids = [headers["op"] for headers in tap.headers_for(entity)]
    assert all(len(one) == 18 and one.startswith(SLOT_PREFIX) for one in ids)
    return [(one[4:16], int.from_bytes(one[16:], "big")) for one in ids]


def test_consecutive_calls_reuse_a_slot(tapped):
    new, client, _ = tapped
    entity = new("state")
    entity.ask(ADD, retry=True)
    assert entity.result(step("reject", "no"), retry=True)["error"] == "rejected"
    assert entity.ask(ADD, GET, retry=True) == 10
    (slot, use), *later = slots(client, entity)
    assert later == [(slot, use + 1), (slot, use + 2)]
    assert all(set(headers) == {"op", "$keep"} for headers in client.headers_for(entity))


def test_concurrent_calls_use_different_slots(tapped):
    new, client, _ = tapped
    entity = new("state")
    asks = [entity.start(step("wait", entity.id), retry=True) for _ in range(8)]
    wait_until(lambda: len(client.headers_for(entity)) == 8, "all asks are sent")
    entity.runner.call("open", name=entity.id)
    assert all("value" in ask.result(PATIENCE) for ask in asks)
    assert len({slot for slot, _ in slots(client, entity)}) == 8


def test_a_repeat_is_marked_and_ends_its_slot(tapped):
    new, client, _ = tapped
    entity = new("state")
    ask = entity.start(step("wait", entity.id), ADD, retry=True)
    entity.expect("waiting")
    client.cut()
    wait_until(lambda: len(client.headers_for(entity)) > 1, "the ask is repeated")
    entity.runner.call("open", name=entity.id)
    assert "value" in ask.result(PATIENCE)
    assert entity.ask(GET, retry=True) == 5
    first, repeat, following = slots(client, entity)
    assert first == repeat and following[0] != first[0]
    assert [headers.get("$repeat") for headers in client.headers_for(entity)] == [None, True, None]


def test_a_cancelled_call_ends_its_slot(tapped):
    new, client, _ = tapped
    entity = new("state")
    cancel = entity.begin(step("wait", entity.id), method="cancellable", retry=True)
    entity.expect("waiting")
    cancel()
    entity.expect("signalled")
    entity.ask(GET, retry=True)
    (cancelled, _), (following, _) = slots(client, entity)
    assert cancelled != following


def test_a_stored_tell_uses_no_slot(tapped):
    new, client, _ = tapped
    entity = new("state")
    entity.ask(ADD, do="enqueue", retry=True)
    [headers] = client.headers_for(entity)
    assert headers["op"][:4] != SLOT_PREFIX


@pytest.mark.parametrize("package", [name for name in LANGUAGES if not embeds_node(name)])
def test_an_uncertain_call_keeps_the_cause_that_ended_its_retries(runners, package, tmp_path):
    path, runner = tmp_path / "store.db", runners[package]
    with Stage(runners, "--store", f"sqlite:{path}") as stage, Tap(stage.node) as client:
        with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE)) as store:
            store.execute("CREATE TRIGGER never BEFORE INSERT ON operations "
                          "BEGIN SELECT RAISE(ABORT, 'no'); END")
        stage.host(package, "r")
        runner.call("connect", client="r", **client.place)
        entity = Entity(runner, "r", "r_state", unique())
        ask = entity.start(step("wait", entity.id), ADD, retry=True, timeout_ms=TIMEOUT_MS)
        entity.expect("waiting")
        client.cut()
        wait_until(lambda: len(client.headers_for(entity)) > 1, "the ask is repeated")
        runner.call("open", name=entity.id)
        result = ask.result(PATIENCE)
        runner.call("close", client="r")
    assert (result["error"], result.get("cause")) == ("unknown_outcome", "row_refused")
