"""Which activations a node ends without a turn (lib/wire/DURABLE.md). Python's are in growth."""

import collections
import time
from collections.abc import Iterator
from typing import Any

import msgpack
import pytest
from fleet import Fleet, Json
from mock_node import ACTIVATE, DEACTIVATE, DROP, EFFECT
from runners import PATIENCE, Runner
from scripts import Entity, Runners, Stage, step, unique
from tap import Tap
from waiting import wait_until

ADD, GET = step("add", amount=5), step("get")
KEEP = 4
KEPT, DROPPED = ["keep", "deactivate"], ["drop"]


def only(*packages: str) -> Any:
    return pytest.mark.parametrize("move", packages, indirect=True)


class Move(Fleet):
    """A worker behind a tap, whose entities go to another one. `others` stay where they are."""

    def __init__(self, stage: Stage, package: str) -> None:
        super().__init__(stage, package)
        self.tap = self.enter_context(Tap(stage.node))
        self.others = self.enter_context(Fleet(stage, package))
        self.others.host()
        self.first = ""

    def begin(self, **options: Any) -> None:
        self.first = self.host(**self.tap.place, methods=["spawn"], **options)

    def hand_over(self) -> None:
        assert self.stop(self.first).result(PATIENCE) == {}
        self.host()

    def ending(self, entity: Entity) -> list[str]:
        """Returns what the first worker and its node have said of the entity's end."""
        envelopes = list(self.tap.envelopes)
        (number,) = (one[4] for one in envelopes
                     if one[0] == ACTIVATE and one[5:7] == [entity.type, entity.id.encode()])
        said = []
        for one in envelopes:
            if one[0] == EFFECT and one[3:5] == [number, KEEP]:
                said.append("keep")
            elif one[0] == DEACTIVATE and one[4] == number:
                said.append("deactivate")
            elif one[0] == DROP and number in one[3]:
                said.append("drop")
        return said

    def open(self, name: str, event: str) -> None:
        self.runner.call("open", name=name)
        self.runner.take_event(event=event, name=name)


@pytest.fixture(name="move", params=["go", "java", "typescript"])
def fixture_move(runners: Runners, request: Any) -> Iterator[Move]:
    with Stage(runners, "--handoff-timeout", "30s") as stage, Move(stage, request.param) as move:
        yield move


def telling(do: str, gate: str, receiver: Entity) -> Json:
    return step(do, gate, type=receiver.type, id=receiver.id, method="$activate")


def test_entities_whose_turns_have_left_nothing_are_dropped(move: Move) -> None:
    move.begin(on_deactivate="none")
    other, entities = move.others.entity("state"), []
    for kind in ("state", "events"):
        for more in (GET, other.nested(GET), other.nested(GET, do="tell"),
                     step("timer", "later", ms=3_600_000, steps=[])):
            entities.append(move.entity(kind))
            entities[-1].ask(ADD, more)
    assert entities[0].ask(GET, method="read") == 5
    assert entities[0].result(step("reject", "no"))["reason"] == "no"
    move.hand_over()
    assert [move.ending(entity) for entity in entities] == [DROPPED] * 8
    assert [entity.ask(GET) for entity in entities] == [5] * 8


def test_a_type_with_a_hook_is_deactivated(move: Move) -> None:
    move.begin()
    entity = move.entity("state")
    entity.ask(ADD)
    move.hand_over()
    assert move.ending(entity) == ["deactivate"]


@only("typescript")
def test_a_hook_that_was_added_to_a_finished_definition_counts_too(move: Move) -> None:
    move.begin(on_deactivate="added_later")
    entity = move.entity("state")
    entity.ask(ADD)
    move.hand_over()
    assert move.ending(entity) == KEPT


@only("java", "typescript")
def test_background_work_keeps_its_entity_with_one_effect(move: Move) -> None:
    move.begin(on_deactivate="none")
    entity = move.entity("state")
    for _ in range(2):
        entity.ask(telling("tell_later", "never", move.others.entity("none")), method="spawn")
    move.hand_over()
    assert move.ending(entity) == KEPT


def test_an_ask_that_outlives_its_turn_keeps_its_entity(move: Move) -> None:
    move.begin(on_deactivate="none")
    entity, callee = move.entity("state"), move.others.entity("none")
    asking = entity.start(callee.nested(step("wait", callee.id), do="leave_ask"),
                          step("wait", entity.id))
    callee.expect("waiting")
    move.open(entity.id, "waiting")
    assert "value" in asking.result(PATIENCE)
    move.runner.call("open", name=callee.id)
    move.hand_over()
    assert move.ending(entity) == KEPT


@only("typescript")
def test_so_does_a_stored_tell_whose_promise_is_no_task(move: Move) -> None:
    move.begin(on_deactivate="none")
    entity, receiver = move.entity("state"), move.others.entity("state")
    entity.ask(receiver.nested(step("say", receiver.id), do="leave_enqueue"))
    receiver.expect("said")
    move.hand_over()
    assert move.ending(entity) == KEPT


def test_unseen_work_keeps_its_entity_from_its_first_message(move: Move) -> None:
    move.begin(on_deactivate="none")
    entity, receiver = move.entity("state"), move.others.entity("none")
    entity.ask(telling("tell_on_open", entity.id, receiver))
    move.open(entity.id, "told")
    receiver.expect("activated")
    move.hand_over()
    assert move.ending(entity) == KEPT


@only("typescript")
def test_the_change_of_a_listener_is_saved(move: Move) -> None:
    move.begin(on_deactivate="none")
    entity = move.entity("state")
    entity.ask(ADD, step("add_on_open", entity.id, amount=2))
    move.runner.call("open", name=entity.id)
    move.hand_over()
    assert entity.ask(GET) == 7


@only("go")
def test_a_goroutine_that_waits_for_the_end_keeps_its_entity(move: Move) -> None:
    """A drop may arrive after the next activation has begun, which is too late for Done."""
    move.begin(on_deactivate="none")
    entity = move.entity("state")
    entity.ask(step("await_end", entity.id))
    move.open(entity.id, "waiting")
    move.hand_over()
    entity.expect("ended")
    assert move.ending(entity) == KEPT


def dropped_by_a_move(move: Move, leave: Any) -> tuple[Entity, str]:
    """Returns an entity that the running first worker has lost, and the gate of its work."""
    move.begin(on_deactivate="none")
    gates = collections.defaultdict(unique)
    for number in range(12):  # these cover all four shards
        entity = move.entity("state")
        entity.id = str(number)
        entity.ask(leave(gates[entity]))
    move.host()
    wait_until(lambda: DROPPED in map(move.ending, gates), "a shard has moved")
    return next(pair for pair in gates.items() if move.ending(pair[0]) == DROPPED)


def test_unseen_work_may_tell_after_a_drop_as_after_a_deactivation(move: Move) -> None:
    receiver = move.others.entity("none")
    _, gate = dropped_by_a_move(move, lambda gate: telling("tell_on_open", gate, receiver))
    move.open(gate, "told")
    receiver.expect("activated")


@only("go")
def test_a_drop_closes_done(move: Move) -> None:
    _, gate = dropped_by_a_move(move, lambda gate: step("await_end", gate))
    move.open(gate, "ended")


@pytest.mark.full
@pytest.mark.parametrize("options", [{"on_deactivate": "none"}, {}], ids=["dropped", "hooked"])
def test_a_worker_with_many_idle_entities_exits_cleanly(move: Move, options: Json) -> None:
    count, entity = 300_000, move.entity("state")
    with Runner(move.package) as worker:
        name = move.host(worker, **options)
        worker.call("run", worker=name, deadline_ms=60_000)
        loaded = move.runner.call(
            "load", 600, client=move.prefix, type=entity.type, id="", entities=count, count=count,
            in_flight=256, method="run", payload=msgpack.packb([ADD]).hex(), timeout_ms=60_000)
        assert move.listed(name)["entities"] == count
        began = time.monotonic()
        worker.process.terminate()
        assert worker.process.wait(PATIENCE) == 0
        print(f"{move.package}: {loaded['seconds']:.0f} s to activate them, "
              f"{time.monotonic() - began:.2f} s to stop")
    move.host()
    for number in (0, count - 1):
        entity.id = str(number)
        assert entity.ask(GET) == 5
