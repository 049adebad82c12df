"""The worker's side of lib/wire/WORKERS.md. Python's package has its tests in tests/bindings."""

import contextlib
import importlib
import pathlib
import re
import signal
import socket
from collections.abc import Iterator
from typing import Any

import daemons
import pytest
from daemons import Daemon, free_port
from fleet import Fleet, Json
from postgres import Postgres
from processes import PATIENT
from proxy import Proxy
from raw_peer import REJECT, WELCOME, ask_or_raise, pack
from runners import PATIENCE, Runner
from scripts import Entity, Runners, Stage, step, unique, unpacked
from toolchain import ROOT
from waiting import wait_until

PACKAGES = ["go", "java", "typescript"]
ADD, GET, FAIL = step("add", amount=5), step("get"), step("fail on purpose")
POLICIES = {"redelivery": {"": [3, 1, 4], "charge": [2, 1, 1]}, "methods": ["charge"],
            "hooked": ["state", "events"]}
DAY_MS = 86_400_000
BUSY = 20  # the code of that error


def full(*case: Any) -> Any:
    return pytest.param(*case, marks=pytest.mark.full)


# For tests that start processes of their own, which only Go does cheaply.
go_by_default = pytest.mark.parametrize("package", ["go", full("java"), full("typescript")])


@pytest.fixture(name="package", params=PACKAGES)
def fixture_package(request: Any) -> Any:
    return request.param


@pytest.fixture(name="fleet")
def fixture_fleet(runners: Runners, package: str) -> Iterator[Fleet]:
    with deployed(runners, package, "--handoff-timeout", "30s", "--roles", "eu,gpu,ssd") as fleet:
        yield fleet


@contextlib.contextmanager
def deployed(runners: Runners, package: str, *options: str) -> Iterator[Fleet]:
    with Stage(runners, *options) as stage, Fleet(stage, package) as fleet:
        yield fleet


@contextlib.contextmanager
def process(package: str, log: pathlib.Path) -> Iterator[Runner]:
    with log.open("a") as file, Runner(package, file) as runner:
        yield runner


def attempts(entity: Entity) -> list[str]:
    """Takes the message ids that the entity has said so far."""
    return [entity.runner.take_event(event="said", name=entity.id)["message_id"]
            for _ in range(entity.count("said"))]


def dead_letter(sender: Entity) -> Any:
    return sender.runner.take_event(event="dead_letter", name=sender.id)


def await_timer(fleet: Fleet, delay_ms: int) -> None:
    """Returns once the node has fired a timer, and so has also passed its earlier deadlines."""
    with Fleet(fleet.stage, fleet.package) as other:
        other.host()
        clock = other.entity("state")
        clock.ask(step("reminder", "alarm", ms=delay_ms, steps=[step("say", clock.id)]), retry=True)
        clock.expect("said")


@pytest.mark.parametrize("options, version", [({"version": 7}, 7), full({}, 1)])
def test_it_declares_its_process_and_the_version_that_it_stores(
        fleet: Fleet, options: Json, version: int) -> None:
    listed = fleet.listed(fleet.host(**options))
    assert listed["id"] == f"{socket.gethostname()}:{fleet.runner.process.pid}"
    assert listed["language"] == fleet.package
    assert f'"{listed["package"]}"' in (ROOT / "include/shardbus/version.hpp").read_text()
    assert [hosted["version"] for hosted in listed["types"]] == [version] * 3
    stored = []
    for entity in map(fleet.entity, ("state", "events")):
        entity.ask(ADD)
        reply = ask_or_raise(fleet.stage.node.address, "$node", "", "store_state",
                             {"type": entity.type, "id": entity.id.encode(), "limit": 1})
        stored.append(unpacked(reply["data"].hex()))
    assert stored[0]["state_version"] == stored[1]["events"][0]["version"] == version


def test_a_second_worker_gets_half_with_the_states_intact(fleet: Fleet) -> None:
    first, kinds = fleet.host(), ("none", "state", "events")
    entities = [fleet.entity(kind) for kind in kinds for _ in range(12)]
    for number, entity in enumerate(entities):
        entity.id = str(number % 12)  # these cover all four shards
        entity.ask(step("add", amount=number))
    second = fleet.host()
    wait_until(lambda: {fleet.shards(name, kind) for name in (first, second)
                        for kind in kinds} == {2}, "the shares are even")
    assert [entity.ask(GET) for entity in entities] == list(range(36))
    assert fleet.listed(second)["calls"] > 0
    assert fleet.stop(first).result(PATIENCE) == {}
    assert fleet.runner.call("lost", worker=first) == {"lost": {}}
    assert [entity.ask(GET) for entity in entities] == list(range(36))


@pytest.mark.parametrize("kind", ["state", full("events")])
def test_a_canary_has_a_new_version_and_method_and_restarts(fleet: Fleet, kind: str) -> None:
    fleet.host()
    entities = [fleet.entity(kind) for _ in range(8)]
    for entity in entities:
        entity.ask(ADD)
    canary = fleet.host(version=2, methods=["refund"])
    assert [entity.ask(ADD, GET, method="refund") for entity in entities] == [10] * 8
    assert fleet.stop(canary).result(PATIENCE) == {}
    asks = [entity.start(GET) for entity in entities]
    wait_until(lambda: ask_or_raise(fleet.stage.node.address, "$node", "", "workers")["waiting"])
    assert fleet.entity(kind).ask(ADD, GET) == 5
    fleet.host(version=2, methods=["refund"])
    assert [unpacked(ask.result(PATIENCE)["value"]) for ask in asks] == [10] * 8


@pytest.mark.parametrize("kind", ["state", full("events"), full("none")])
def test_a_message_is_redelivered_under_one_id_and_then_reaches_the_hook(
        fleet: Fleet, kind: str) -> None:
    fleet.host(**POLICIES)
    sender, receiver = fleet.entity("events"), fleet.entity(kind)
    script, ids = [step("say_id", receiver.id), FAIL], set()
    for method, count in (("run", 3), ("charge", 2)):
        sender.ask(receiver.nested(*script, do="tell", method=method))
        letter = dead_letter(sender)
        assert "fail on purpose" in letter.pop("text")
        assert letter == {"event": "dead_letter", "name": sender.id, "type": receiver.type,
                          "id_hex": receiver.id.encode().hex(), "method": method,
                          "error": "handler_failed", "payload": script}
        said = attempts(receiver)
        assert said == said[:1] * count
        ids.update(said)
    assert (len(ids), sender.ask(GET)) == (2, 200)


@pytest.mark.parametrize("kind, changes", [("state", [ADD]), full("state", []), full("none", [])])
def test_a_rejection_is_final(fleet: Fleet, kind: str, changes: list[Json]) -> None:
    fleet.host(**POLICIES)
    sender, receiver = fleet.entity("state"), fleet.entity(kind)
    sender.ask(receiver.nested(step("say_id", receiver.id), *changes, step("reject", "sold_out"),
                               do="tell"))
    letter = dead_letter(sender)
    assert (letter["error"], letter["text"]) == ("rejected", "sold_out")
    assert (len(attempts(receiver)), receiver.ask(GET)) == (1, 0)


@pytest.mark.full
def test_the_default_policy_gives_a_reminder_five_attempts_and_an_ask_one(fleet: Fleet) -> None:
    fleet.host(redelivery={"": []}, hooked=["state"])
    entity = fleet.entity("state")
    script = [step("say_id", entity.id), ADD, FAIL]
    assert (entity.result(*script)["error"], len(attempts(entity))) == ("handler_failed", 1)
    entity.ask(step("reminder", "due", ms=1, steps=script))
    assert dead_letter(entity)["payload"] == script
    said = attempts(entity)
    assert (len(said), len(set(said)), entity.ask(GET)) == (5, 1, 100)


@pytest.mark.parametrize("package", ["go"])  # which passes the code of the nested ask on
@pytest.mark.parametrize("kind", ["state", full("none")])
def test_the_timeout_of_a_nested_ask_counts_as_an_attempt(fleet: Fleet, kind: str) -> None:
    fleet.host(**POLICIES)
    sender, receiver, slow = map(fleet.entity, ("state", kind, "none"))
    with slow.busy():
        sender.ask(receiver.nested(step("say_id", receiver.id), slow.nested(GET) | {"ms": 20},
                                   do="tell"))
        dead_letter(sender)
    assert len(attempts(receiver)) == 3


@pytest.mark.full
def test_the_hook_decodes_unusual_letters(fleet: Fleet) -> None:
    fleet.host(**POLICIES)
    entity = fleet.entity("state")
    large = step("reject", "no", type="x" * 600_000)
    entity.ask(fleet.entity("state").nested(large, do="tell"))
    assert dead_letter(entity)["payload"] == "omitted"
    ask_or_raise(fleet.stage.node.address, entity.type, entity.id, "on_dead_letter",
                 {"type": "t", "id": b"\xff\x00", "method": "", "payload": b"", "text": "",
                  "error": "a_later_error", "a_later_key": 1})
    letter = dead_letter(entity)
    assert (letter["id_hex"], letter["payload"]) == ("ff00", None)
    assert entity.result(GET, method="on_dead_letter")["error"] == "decode_failed"


@go_by_default
def test_a_poison_reminder_becomes_a_dead_letter(fleet: Fleet, tmp_path: pathlib.Path) -> None:
    poisoned, healthy = fleet.entity("state"), fleet.entity("state")
    for deaths in range(6):
        with process(fleet.package, tmp_path / "log") as worker:
            fleet.offer(unique(), worker, hooked=["state"])  # it may die before it answers
            if deaths == 0:
                healthy.ask(ADD)
                poisoned.result(step("reminder", "due", ms=1, steps=[step("exit")]))
            wait_until(lambda: worker.process.poll() or worker.count_events(event="dead_letter"))
            if worker.process.returncode is None:
                worker.take_event(event="dead_letter", name=poisoned.id, payload=[step("exit")])
                assert (poisoned.ask(GET), healthy.ask(GET)) == (100, 5)
                return
    pytest.fail("the reminder has killed six workers")


def test_a_node_needs_all_roles_and_hosts_agree_on_zones(fleet: Fleet) -> None:
    refused = fleet.offer(unique(), roles=["gpu", "us"])
    assert refused["error"] == "config_mismatch" and "role" in refused["text"]
    fleet.host(roles=["gpu", "eu", "gpu"], spread_zones=True)
    fleet.host(roles=["eu", "gpu"], spread_zones=True)
    assert fleet.entity("state").ask(ADD, GET) == 5
    refused = fleet.offer(unique(), roles=["eu", "gpu"])
    assert refused["error"] == "config_mismatch" and "zones" in refused["text"]


@pytest.mark.parametrize("kind", ["state", full("none")])
def test_a_long_handler_and_its_asks_finish_during_a_stop(
        runners: Runners, package: str, kind: str) -> None:
    with deployed(runners, package, "--handoff-timeout", "1s") as fleet:
        first = fleet.host()
        caller, idle, backlogged = map(fleet.entity, (kind, kind, "events"))
        idle.ask(ADD)
        running = caller.start(step("wait", caller.id), ADD, backlogged.nested(ADD),
                               idle.nested(ADD, GET))
        caller.expect("waiting")
        with backlogged.busy():
            backlogged.result(ADD, do="tell", count=3)
            fleet.runner.call("flush", client=fleet.prefix, timeout_ms=60_000)
            stopped = fleet.stop(first)
            wait_until(lambda: fleet.listed(first)["state"] == "leaving")
            if kind == "none":  # otherwise the leaving worker has to answer the asks itself
                fleet.host()
            await_timer(fleet, 2200)  # by then it also returns what it has not started
        fleet.runner.call("open", name=caller.id)
        assert unpacked(running.result(PATIENCE)["value"]) == 10
        assert stopped.result(PATIENCE) == {}
        fleet.host()
        assert (caller.ask(GET), backlogged.ask(GET), caller.count("waiting")) == (5, 20, 0)


@pytest.mark.parametrize("awaited", [False, full(True)])
def test_a_stop_names_the_handler_that_it_abandons_and_returns_its_queue(
        fleet: Fleet, awaited: bool) -> None:
    first, entity = fleet.host(), fleet.entity("events")
    running = entity.start(step("wait", entity.id))
    entity.expect("waiting")
    entity.result(ADD, do="tell", count=3)
    fleet.runner.call("flush", client=fleet.prefix, timeout_ms=60_000)
    if awaited:  # another handler's ask must not keep the queue in the worker
        fleet.entity("state").start(step("say", entity.id), entity.nested(GET))
        entity.expect("said")
    fleet.host()
    result, named = fleet.stop(first, 600).result(PATIENCE), f"run of {entity.type}..?{entity.id}"
    assert result["error"] == "timeout"
    assert re.search(named, result["text"]) and re.search(named, fleet.log())
    assert running.result(PATIENCE)["error"] == "unknown_outcome"
    assert entity.ask(GET) == 15


@pytest.mark.parametrize("package", [full("go")])
def test_an_abandoned_handler_costs_no_other_entity_its_state(fleet: Fleet) -> None:
    first, (stuck, *others) = fleet.host(), [fleet.entity("none") for _ in range(20)]
    for entity in others:
        entity.ask(ADD)
    stuck.start(step("wait", stuck.id))
    stuck.expect("waiting")
    fleet.host()
    assert fleet.stop(first, 2000).result(PATIENCE)["error"] == "timeout"
    assert [entity.ask(GET) for entity in others] == [5] * 19


def test_the_last_host_reports_lost_states_but_stops_without_an_error(fleet: Fleet) -> None:
    name = fleet.host()
    for kind in ("none", "none", "state"):
        fleet.entity(kind).ask(ADD)
    assert fleet.stop(name).result(PATIENCE) == {}
    assert fleet.runner.call("lost", worker=name) == {"lost": {f"{fleet.prefix}_none": 2}}
    assert fleet.log().count(f"last host: 2 of {fleet.prefix}_none") == 1


@go_by_default
@pytest.mark.parametrize("kind, hangs, complaint", [
    ("state", False, ""), ("none", False, "last host: 1 of"), full("state", True, "abandoned run")])
def test_the_exit_code_after_a_signal_tells_of_a_loss(
        fleet: Fleet, tmp_path: pathlib.Path, kind: str, hangs: bool, complaint: str) -> None:
    with process(fleet.package, tmp_path / "log") as worker:
        worker.call("run", worker=fleet.host(worker), deadline_ms=200 if hangs else 60_000)
        fleet.entity(kind).ask(ADD)
        if hangs:
            fleet.entity(kind).start(step("wait", "never"))
            worker.take_event(event="waiting")
        worker.process.terminate()
        assert worker.process.wait(PATIENCE) == (1 if complaint else 0)
    assert complaint in (tmp_path / "log").read_text()


@pytest.mark.parametrize("package", [full("java")])
def test_the_shutdown_hook_prints_a_loss(fleet: Fleet, tmp_path: pathlib.Path) -> None:
    with process("java", tmp_path / "log") as worker:
        worker.call("run", worker=fleet.host(worker), hook=True)
        fleet.entity("none").ask(ADD)
        worker.process.terminate()
        assert worker.process.wait(PATIENCE) == 128 + signal.SIGTERM
    assert "last host: 1 of" in (tmp_path / "log").read_text()


@pytest.mark.parametrize("package, blocks", [
    ("go", False), ("typescript", True), full("typescript", False), full("java", False)])
def test_only_a_worker_with_max_pause_survives_a_pause(
        runners: Runners, package: str, blocks: bool, tmp_path: pathlib.Path) -> None:
    log, gate = tmp_path / "log", tmp_path / "gate"
    options = ("--ping-interval", "250ms", "--failure-timeout", "1s", "--stable-after", "500ms")
    with deployed(runners, "go", *options) as fleet, process(package, log) as worker:
        patient = fleet.host(worker, max_pause_ms=600_000)
        entity, session = fleet.entity("none"), fleet.listed(patient)["session"]
        entity.ask(ADD, retry=True)
        hasty = fleet.host(worker, scripted=unique())
        if blocks:
            entity.start(step("block", str(gate)))
            worker.take_event(event="waiting")
        else:
            worker.process.send_signal(signal.SIGSTOP)
        wait_until(lambda: not fleet.listed(hasty), "the other session ends")
        queued = entity.start(ADD, GET, retry=True)
        await_timer(fleet, 700)  # the lease has ended too
        gate.touch()
        worker.process.send_signal(signal.SIGCONT)
        assert unpacked(queued.result(PATIENCE)["value"]) == 10
        wait_until(lambda: fleet.listed(hasty), "the other worker is back")
        assert fleet.listed(patient)["session"] == session
    setting = {"go": "Config.MaxPause", "java": "Options.maxPause", "typescript": "maxPauseMs"}
    assert f"raise {setting[package]}" in log.read_text()


@pytest.mark.full
def test_workers_spread_past_addresses_that_are_down_or_reject_them(fleet: Fleet) -> None:
    with contextlib.ExitStack() as stack:
        postgres = stack.enter_context(Postgres({"fsync": "off"}))
        options = ("--store", postgres.url, *PATIENT)
        first = stack.enter_context(Daemon(*options)).ready()
        proxy = stack.enter_context(Daemon("--proxy", "true")).ready()
        down, later = (f"tcp://127.0.0.1:{free_port()}" for _ in range(2))
        names = [fleet.host(addresses=[first.address, down, proxy.address, later]) for _ in "ab"]
        kind, ids = f"{fleet.prefix}_none", [str(number) for number in range(12)]
        for each in ids:
            ask_or_raise(first.address, kind, each, "run", [ADD])
        stack.enter_context(Daemon(*options, "--seeds", first.address, listen=later)).ready()
        wait_until(lambda: any(fleet.listed(name, later) for name in names), "one has moved")
        assert [ask_or_raise(later, kind, each, "run", [GET]) for each in ids] == [5] * 12
        first.terminate()
        wait_until(lambda: all(fleet.listed(name, later) for name in names), "both have moved")
        assert [ask_or_raise(later, kind, each, "run", [GET]) for each in ids] == [5] * 12


def test_one_nodes_advice_to_wait_does_not_delay_the_others(fleet: Fleet) -> None:
    def reject(body: bytes) -> list[bytes]:
        if body[1:2] != bytes([WELCOME]):
            return [body]
        return [pack(REJECT, 0, None, {"code": BUSY, "retry_after_ms": DAY_MS})]

    port = int(fleet.stage.node.address.rsplit(":", 1)[1])
    with Proxy(port) as good, Proxy(port, edit=reject) as busy:
        name = fleet.host(addresses=[good.address, f"tcp://127.0.0.1:{free_port()}", busy.address])
        session = fleet.listed(name)["session"]
        good.cut()
        wait_until(lambda: fleet.listed(name).get("session", session) != session, "it is back")


def test_bad_options_are_refused_by_name(fleet: Fleet) -> None:
    cases: list[tuple[str, Json]] = [
        ("maxattempts", {"redelivery": {"": [-1, 1, 1]}}),
        ("maxattempts", {"redelivery": {"run": [1_000_001, 1, 1]}}),
        ("backoff", {"redelivery": {"": [1, -1, 1]}}),
        ("maxbackoff", {"redelivery": {"": [1, 2, 1]}}),
        ("maxbackoff", {"redelivery": {"": [1, 1, 366 * DAY_MS]}}),
        ("missing", {"redelivery": {"missing": []}}),
        ("ondeadletter", {"hooked": ["none"]}),
        ("on_dead_letter", {"hooked": ["state"], "methods": ["on_dead_letter"]}),
        *(("roles", {"roles": roles}) for roles in ([""], ["a,b"], ["a\n"], ["a" * 32, "b" * 32])),
        *(("maxpause", {"max_pause_ms": pause}) for pause in (-1, DAY_MS + 1))]
    for named, options in cases:
        result = fleet.offer(unique(), **options)
        assert result.get("error") == "invalid_argument", options
        assert named in result["text"].lower()
    fleet.host(redelivery={"": [1_000_000, DAY_MS, 365 * DAY_MS]}, max_pause_ms=DAY_MS)


@pytest.mark.full
def test_a_type_may_have_more_methods_than_it_can_declare(fleet: Fleet) -> None:
    fleet.host(methods=[f"m{number}" for number in range(1022)])  # `state` then has 1,025
    for kind in ("none", "state"):
        assert fleet.entity(kind).ask(ADD, GET, method="m1021") == 5


@pytest.mark.full
def test_a_released_node_is_refused_only_for_what_it_would_ignore(
        runners: Runners, package: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT / "tests/compat")
    released = importlib.import_module("released").shardbusd("0.2.0")
    monkeypatch.setattr(daemons, "BIN", released.parent)
    with deployed(runners, package, "--roles", "eu") as fleet:
        needs: Json = {"redelivery": {"run": []}, "hooked": ["state"], "max_pause_ms": 1}
        for key, value in needs.items():
            result = fleet.offer(unique(), scripted=unique(), **{key: value})
            assert result["error"] == "config_mismatch" and "upgrade" in result["text"]
        name = fleet.host(version=2, roles=["eu"], spread_zones=True)
        stored = fleet.entity("state")
        assert fleet.entity("none").ask(ADD, GET) == stored.ask(ADD, GET) == 5
        assert fleet.stop(name).result(PATIENCE) == {}
        fleet.host(roles=["eu"], spread_zones=True)  # here the package has to refuse newer data
        assert stored.result(GET, retry=True)["error"] == "recovery_failed"
