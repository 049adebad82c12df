"""The features of lib/docs/entities/calls.md, in each language that has a worker."""

import concurrent.futures
import importlib
import re

import daemons
import pytest
from proxy import Proxy
from raw_peer import ask_or_raise
from runners import LANGUAGES, PATIENCE, embeds_node
from scripts import Entity, Stage, step, unique, unpacked
from toolchain import ROOT
from waiting import wait_until

HOSTS = [name for name in LANGUAGES if not embeds_node(name)]
DETAILS = {"seat": "größer", "free": [1, 2.5, None, True], "map": b"\x00\xff", "top": 2**64 - 1}
ADD, GET = step("add", amount=5), step("get")
REJECT = step("reject", "seat_taken", details=DETAILS)
YEAR_MS = 365 * 86_400_000


def variants(names, default, *others):
    """Like `parametrize`, with all but the first case under --full."""
    def full(case):
        return pytest.param(*(case if "," in names else [case]), marks=pytest.mark.full)

    return pytest.mark.parametrize(names, [default, *map(full, others)])


def rejection(result):
    assert (result.get("error"), result.get("code")) == ("rejected", 44), result
    assert not result["may_have_happened"]
    return result["reason"], unpacked(result["details"])


@pytest.fixture(scope="module", name="stage")
def fixture_stage(runners):
    with Stage(runners, "--handoff-timeout", "30s") as stage:
        yield stage


@pytest.fixture(name="quiet")
def fixture_quiet(stage):
    """The stage, for a test that must cause no warning and no handler failure."""
    before = stage.complaints()
    yield stage
    assert stage.complaints() == before


@pytest.fixture(name="host", params=HOSTS)
def fixture_host(request, pytestconfig):
    if pytestconfig.getoption("language") not in (None, request.param):
        pytest.skip("--language names another")
    return request.param


@variants("retry", True, False)
def test_a_rejection_passes_through_three_languages(quiet, host, retry):
    first, second, third = (quiet.entity(HOSTS[HOSTS.index(host) - hops], kind)
                            for hops, kind in enumerate(["none", "state", "events"]))
    script = second.nested(ADD, third.nested(ADD, step("say", third.id), REJECT))
    assert rejection(first.result(script, retry=retry)) == ("seat_taken", DETAILS)
    assert (second.ask(GET), third.ask(GET), third.count("said")) == (0, 0, 1)


@variants("kind, changes", ("state", False), ("state", True), ("events", False), ("events", True))
def test_a_rejection_undoes_all_that_a_durable_turn_did(quiet, host, kind, changes):
    entity, witness = quiet.entity(host, kind), quiet.entity(host)
    entity.ask(ADD)
    schedules = [step(how, "x", ms=0, steps=[ADD]) for how in ("timer", "reminder")]
    rejection(entity.result(*[ADD] * changes, witness.nested(ADD, do="tell"), *schedules, REJECT))
    # What the rejected turn had sent would arrive before these.
    mark = witness.nested(step("say", witness.id), do="tell")
    for how in ("timer", "reminder"):
        entity.ask(step(how, "y", ms=1, steps=[mark]))
        witness.expect("said")
    assert (entity.ask(GET), witness.ask(GET), entity.count("activated")) == (5, 0, 1 + changes)


@pytest.mark.full
@pytest.mark.parametrize("kind, method", [("none", "run"), ("state", "run"), ("state", "read")])
@pytest.mark.parametrize("reason, details", [("x", None), ("é" * 64, bytes(65533))],
                         ids=["least", "most"])
def test_a_returned_rejection_and_its_repeat_are_equal(quiet, host, kind, method, reason, details):
    entity, script = quiet.entity(host, kind), step("return_rejection", reason, details=details)
    for _ in range(2):
        assert rejection(entity.result(script, method=method, operation="o")) == (reason, details)


@pytest.mark.full
def test_a_rejection_settles_an_attempt_whose_outcome_was_unknown(stage, host):
    direct, client = stage.entity(host, "state"), unique()
    entity = Entity(direct.runner, client, direct.type, direct.id)
    with Proxy(int(stage.node.address.rpartition(":")[2])) as proxy:
        entity.runner.call("connect", client=client, addresses=[proxy.address], timeout_ms=60000)
        ask = entity.start(step("wait", entity.id), ADD, REJECT, retry=True)
        entity.expect("waiting")
        proxy.cut()
        entity.runner.call("open", name=entity.id)
        result = ask.result(PATIENCE)
        entity.runner.call("close", client=client)
    assert rejection(result) == ("seat_taken", DETAILS)


@variants("kind, total", ("state", 0), ("events", 0), ("none", 5))
def test_a_refusal_keeps_its_code_and_is_no_failure(quiet, host, kind, total):
    entity = quiet.entity(host, kind)
    assert entity.result(ADD, step("refuse"))["error"] == "invalid_argument"
    assert entity.ask(GET) == total


@variants("kind, retry, count", ("none", True, 100), ("none", True, 1000), ("none", False, 1000),
          ("state", True, 1000), ("events", False, 1000))
def test_no_cancelled_ask_starts(quiet, host, kind, retry, count):
    entity = quiet.entity(host, kind)
    with entity.busy():
        with quiet.counting("delivered", count):
            cancel = entity.begin(step("say", entity.id), count=count, retry=retry)
        with quiet.counting("cancellations", count):
            cancel()
        quiet.entity(host).ask(GET)  # the worker has read what the node sent before
    entity.ask(GET)
    assert entity.count("said") == 0


def test_typescript_reads_cancellations_between_handlers_that_never_wait(quiet, tmp_path):
    entity = quiet.entity("typescript")
    caller = quiet.entity("go", entity_id=entity.id, prefix="typescript")
    with entity.busy():
        with quiet.counting("delivered", 1):
            blocked = caller.start(step("block", str(tmp_path / "open")))
        with quiet.counting("delivered", 10):
            cancel = caller.begin(ADD, count=10)
        quiet.entity("typescript").ask(GET)
        entity.runner.start("open", name=entity.id)
        entity.runner.take_event(event="waiting", name=str(tmp_path / "open"))
        with quiet.counting("cancellations", 10):
            cancel()
        (tmp_path / "open").touch()
    assert "value" in blocked.result(PATIENCE)
    assert entity.ask(GET) == 0


@variants("kind, total", ("state", 0), ("events", 0), ("none", 5))
def test_cancellation_reaches_a_running_handler_through_a_nested_ask(quiet, host, kind, total):
    outer, inner = quiet.entity(host), quiet.entity(host, kind)
    cancel = outer.begin(inner.nested(ADD, step("wait", inner.id), method="cancellable"), ADD,
                         method="cancellable")
    inner.expect("waiting")
    cancel()
    inner.expect("signalled")
    assert (outer.ask(GET), inner.ask(GET)) == (0, total)


@variants("kind", "state", "none")
def test_a_handler_that_has_not_opted_in_finishes(quiet, host, kind):
    entity = quiet.entity(host, kind)
    cancel = entity.begin(step("wait", entity.id), ADD)
    entity.expect("waiting")
    with quiet.counting("cancellations", 1):
        cancel()
    quiet.entity(host).ask(GET)
    entity.runner.call("open", name=entity.id)
    assert (entity.ask(GET), entity.count("signalled")) == (5, 0)


@variants("kind", "none", "state")
def test_the_context_names_the_calling_entity(quiet, host, kind):
    sender, receiver = quiet.entity(host, kind, "größer/1"), quiet.entity(host)
    assert sender.ask(receiver.nested(step("caller"))) == [sender.type, sender.id]
    assert receiver.ask(step("caller")) is None


def test_message_ids_are_equal_in_all_languages(quiet, host):
    entity = quiet.entity(host, entity_id="aZ9-._~/ +*é\n")
    start = f"{entity.type}/aZ9-._~%2F%20%2B%2A%C3%A9%0A/"
    assert entity.ask(step("message_id"), operation="7%!'(") == [start + "7%25%21%27%28"] * 2
    (first, again), (second, _) = entity.ask(step("message_id")), entity.ask(step("message_id"))
    assert first == again != second
    assert re.fullmatch(re.escape(start) + "[0-9a-f]{32}", first)


def test_no_ninth_handler_runs(quiet, host):
    prefix, gate, runner = unique(), unique(), quiet.runners[host]
    quiet.host(host, prefix, max_concurrency=8)
    with quiet.counting("delivered", 24):
        asks = [quiet.entity(host, prefix=prefix).start(step("wait", gate)) for _ in range(24)]
    for _ in range(8):
        runner.take_event(event="waiting", name=gate)
    quiet.entity(host).ask(GET)
    beyond = runner.count_events(event="waiting", name=gate)
    runner.call("open", name=gate)
    assert all("value" in ask.result(PATIENCE) for ask in asks)
    assert beyond == 0


def test_identical_queued_reads_run_once(quiet, host):
    entity = quiet.entity(host, "state")
    with entity.busy():
        with quiet.counting("delivered", 40):
            reads = [entity.start(step("say", entity.id), GET, method="read") for _ in range(40)]
    assert [unpacked(read.result(PATIENCE)["value"]) for read in reads] == [0] * 40
    assert entity.count("said") == 1


@variants("how, years", ("reminder", 100), ("timer", 1))
def test_a_schedule_may_be_past_fractional_or_distant(quiet, host, how, years):
    entity = quiet.entity(host, "state")
    entity.ask(step(how, "far", ms=years * YEAR_MS, steps=[ADD]))
    for ms in (-2, -0.25, 0.25, -50 * YEAR_MS):
        entity.ask(step(how, "near", ms=ms, steps=[step("say", entity.id)]))
        entity.expect("said")
    assert entity.ask(GET) == 0


@variants("asker", "client", "worker")
def test_long_asks_do_not_starve_another(quiet, host, asker):
    slow, other = quiet.entity(host, "state"), quiet.entity(host)
    with slow.busy():
        before = quiet.counter("pending_asks")
        with quiet.counting("pending_asks", 5000):
            cancel = (slow.begin(ADD, count=5000) if asker == "client" else
                      quiet.entity(host).begin(slow.nested(ADD, count=5000), method="cancellable"))
        assert quiet.entity(host).ask(other.nested(GET)) == 0
        cancel()
        wait_until(lambda: quiet.counter("pending_asks") <= before, "all are cancelled")
    assert slow.ask(GET) == 0


@pytest.mark.full
@pytest.mark.parametrize("credit, count", [("64", 1500), ("4096", 6000)])
def test_a_burst_of_asks_leaves_credit_for_those_that_it_waits_for(runners, host, credit, count):
    with Stage(runners, "--client-credit", credit) as stage:
        first, second, third = (stage.entity(host) for _ in range(3))
        burst, total = first.start(second.nested(third.nested(ADD), count=count)), 0
        # The asks run one after another, so on a busy machine only a standstill is a failure.
        while concurrent.futures.wait([burst], PATIENCE).not_done:
            before, total = total, third.ask(GET)
            assert total > before
        assert "value" in burst.result(), burst.result()
        assert third.ask(GET) == 5 * count


@pytest.mark.parametrize("package", ["go", "java", "typescript"])
def test_an_ask_that_expires_behind_the_workers_limit_names_it(runners, package):
    def is_named():
        stage.entity(package).result(slow.nested(GET), timeout_ms=100)
        return any(re.search(r"limit of \d+ open asks.*client_credit", line)
                   for line in runners.logs()[package])

    with Stage(runners, "--client-credit", "64") as stage:
        slow = stage.entity(package)
        with slow.busy():
            cancel = stage.entity(package).begin(slow.nested(GET, count=600), method="cancellable")
            wait_until(is_named, "the error names the limit")
            cancel()


@pytest.mark.parametrize("package", ["go", "java", "typescript"])
def test_remote_text_is_escaped_in_the_log(stage, package):
    text, shown = "\x1b[2J\r\x9b\u202e\nforged", r"\x1b[2J\x0d\xc2\x9b\xe2\x80\xae"
    entity = stage.entity(package, entity_id=text)
    before = len(stage.runners.logs()[package])
    entity.result(do="tell", count=1, method=f"method {text}")
    assert entity.result(step(f"step {text}"))["error"] == "handler_failed"
    log = "\n".join(stage.runners.logs()[package][before:])
    assert f"method {shown}" in log and f"step {shown}" in log
    assert not re.search("[\x1b\x9b\u202e]|\nforged", log)


@variants("kind", "none", "state")
def test_a_tell_that_cannot_run_is_counted_and_logged_once(stage, host, kind):
    entity, method = stage.entity(host, kind), f"missing_{unique()}_"
    before = stage.counter("tells_dropped")
    entity.result(do="tell", count=1, method=method)
    entity.ask(GET)
    assert stage.counter("tells_dropped") == before + 1
    assert sum(method in line for line in stage.runners.logs()[host]) == 1


@pytest.mark.full
@pytest.mark.parametrize("kind", ["none", "state"])
def test_a_rejected_tell_is_counted_once(quiet, host, kind):
    entity, before = quiet.entity(host, kind), quiet.counter("rejections")
    entity.result(ADD, REJECT, do="tell", count=1)
    entity.ask(GET)
    assert quiet.counter("rejections") == before + 1


@pytest.mark.full
@pytest.mark.parametrize("reason, size", [("", 0), ("é" * 65, 0), ("a\0b", 0), ("big", 65534)],
                         ids=["empty", "long", "control", "large"])
def test_a_bad_rejection_fails_only_its_handler(stage, host, reason, size):
    entity = stage.entity(host, "state")
    result = entity.result(ADD, step("reject", reason, details=bytes(size)))
    assert (result["error"], entity.ask(GET)) == ("handler_failed", 0)


@variants("kind", "none", "state")
def test_an_endless_deactivation_hook_holds_up_neither_entity_nor_worker(runners, host, kind):
    with Stage(runners, "--handoff-timeout", "200ms") as stage:  # its end waits for the stop
        entity = stage.entity(host, kind, "stuck")
        entity.ask(ADD, retry=True)
        entity.result(method="$passivate")
        assert entity.ask(GET, retry=True) == (5 if kind == "state" else 0)


@pytest.mark.full
def test_a_released_node_serves_all_but_max_concurrency(runners, host, monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "tests/compat")
    released = importlib.import_module("released").shardbusd("0.2.0")
    monkeypatch.setattr(daemons, "BIN", released.parent)
    with Stage(runners) as stage:
        entity = stage.entity(host, "state")
        for script in ([REJECT], [ADD, REJECT]):
            result = entity.result(*script)
            assert result["error"] == "invalid_argument" and "seat_taken" in result["text"]
        entity.result(do="tell", count=1, method="missing")
        cancel = entity.begin(step("wait", entity.id), method="cancellable")
        entity.expect("waiting")
        cancel()
        entity.runner.call("open", name=entity.id)
        assert entity.ask(GET, method="read") == 0
        assert stage.counter("unknown_kinds") == stage.counter("malformed_frames") == 0
        refused = runners[host].start("host", worker=unique(), scripted=unique(),
                                      max_concurrency=8, **stage.place)
        assert refused.result(PATIENCE)["error"] == "config_mismatch"


def test_the_last_node_runs_the_deactivation_hooks_of_its_worker(runners, host):
    runner, label = runners[host], unique()
    with Stage(runners, "--handoff-timeout", "60s", "--leave-timeout", "60s") as stage:
        runner.call("host", worker=label, **stage.place)
        stage.callback(runner.start, "stop", worker=label, timeout_ms=1)
        ask_or_raise(stage.node.address, "probe", label, "add", 1)
        stage.node.terminate()
        runner.take_event(event="deactivated", id_hex=label.encode().hex(), reason="moved")
