"""Rejections, cancellation, limits and the context of a call, on two real brokers."""

import asyncio
import contextlib
import pickle
import re
import uuid

import pytest
import shardbus
from calls_entities import DETAILS, OPEN, SEEN, Limited, Mortal, Plain, Sleeper, Stored
from daemons import PATIENCE
from durable_cluster import Cluster
from shardbus import Rejected, RetryPolicy
from waiting import wait_until

both = pytest.mark.parametrize("kind", ["plain", "stored"])


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    """`node` has the store and the only worker. `far` is a client of the other broker."""
    store = f"sqlite:{tmp_path_factory.mktemp('calls')}/db"
    with Cluster(["--builtin-types", "false"], [Plain, Stored, Limited, Sleeper]) as world:
        world.node = world.add("owner", "--store", store).daemon
        world.add_worker()
        world.connect()
        other = world.add("other")
        world.wait(types=["plain", "stored"], via=other)
        world.far = world.enter_context(shardbus.connect(other.address))
        world.direct = world.enter_context(shardbus.connect(other.address, route="owners"))
        yield world


@pytest.fixture(name="name")
def fixture_name():
    name = uuid.uuid4().hex
    yield name
    OPEN[name].set()


@pytest.fixture(name="quiet")
def fixture_quiet(world, caplog):
    failures, lines = world.counter("handler_failures"), len(world.node.lines())
    yield
    assert world.counter("handler_failures") == failures
    assert not caplog.get_records("call")
    assert not [line for line in world.node.lines()[lines:] if re.search("(?i)warn.*entity", line)]


def rejection(entity, method, payload=None, **options):
    with pytest.raises(Rejected) as caught:
        entity.ask(method, payload, PATIENCE, **options)
    return caught.value.reason, caught.value.details


def reach_worker(bus, kind, name):
    """Returns once the worker has read what this client sent to the entity's shard."""
    shard = shardbus.shard_of(name.encode(), 2)
    other = next(one for one in map(b"%d".__mod__, range(99)) if shardbus.shard_of(one, 2) == shard)
    bus.entity(kind, other).ask("kept", timeout=PATIENCE)


@both
@pytest.mark.parametrize("how", ["raise", "return", "refusal", "fail", "send"])
def test_a_rejection_is_an_answer(world, name, quiet, kind, how):
    desk, before = world.far.entity(kind, name), world.counter("rejections")
    desk.ask("add", 1, PATIENCE)
    call = {"how": how, "change": True}
    assert rejection(desk, "reject", call, retry=RetryPolicy()) == ("seat_taken", DETAILS)
    assert desk.ask("add", 2) == ([1, 2] if kind == "stored" else [1, "rejected", 2])
    assert SEEN[name] == [1, how, 2] and world.counter("rejections") == before + 1


@both
@pytest.mark.parametrize("change", [False, True])
def test_a_repeat_gets_the_same_rejection(world, name, kind, change):
    desk, call = world.bus.entity(kind, name), {"how": "raise", "change": change}
    desk.ask("add", 1)
    for _ in range(2):
        assert rejection(desk, "reject", call, operation="once") == ("seat_taken", DETAILS)
        desk.passivate()
    assert SEEN[name] == [1, "raise"]


def test_shardbusctl_prints_a_rejection_with_its_details(world, name):
    done = world["owner"].ctl("ask", "plain", name, "evens", "7")
    assert done.returncode == 1 and "rejected: odd 7" in done.stderr


@both
@pytest.mark.parametrize("how", ["raise", "fail"])
def test_a_rejection_that_changed_nothing_keeps_the_object(world, name, quiet, kind, how):
    desk = world.bus.entity(kind, name)
    kept = desk.ask_future("keep", timeout=PATIENCE)
    rejection(desk, "reject", {"how": how})
    desk.ask("reject_kept")
    assert (kept.exception().reason, kept.exception().details) == ("closed", DETAILS)
    desk.ask("send", {"to": [kind, name], "method": "add", "payload": "last"})
    wait_until(lambda: "last" in SEEN[name])
    assert SEEN[name] == [how, "last"]


@pytest.mark.parametrize("relay", ["relay", "relay_async", "relay_in_group"])
def test_a_rejection_passes_through_entities(world, name, quiet, relay):
    last = {"to": ["plain", name + "3"], "method": "reject", "payload": {"how": "raise"}}
    call = {"to": ["stored", name], "method": relay, "payload": last}
    assert rejection(world.far.entity("plain", name), relay, call) == ("seat_taken", DETAILS)


@both
def test_a_batch_rejects_single_calls(world, name, quiet, kind):
    asks = [world.bus.entity(kind, name).ask_future("evens", number) for number in range(6)]
    assert [ask.result() for ask in asks[::2]] == [0, 2, 4]
    assert [ask.exception().details for ask in asks[1::2]] == [1, 3, 5]


def test_copies_of_a_rejection_keep_its_details(world, name):
    desk = shardbus.SingleFlight().wrap(world.bus.entity("plain", name), ["evens"])
    assert rejection(desk, "evens", 1) == ("odd", 1)
    assert vars(pickle.loads(pickle.dumps(Rejected("odd", 1)))) == vars(Rejected("odd", 1))


@pytest.mark.parametrize("reason, size",
                         [("", 0), ("x" * 129, 0), ("a\0", 0), (5, 0), ("a", 65534)])
def test_a_rejection_beyond_the_limits_is_a_failure(world, name, reason, size):
    desk = world.far.entity("stored", name)
    largest = {"name": "é" * 64, "size": 65533}
    assert rejection(desk, "reject_as", largest, operation="a") == ("é" * 64, bytes(65533))
    with pytest.raises(shardbus.HandlerFailed, match="rejection"):
        desk.ask("reject_as", {"name": reason, "size": size})


@both
def test_a_refusal_is_no_failure(world, name, quiet, kind):
    with pytest.raises(shardbus.InvalidArgument):
        world.bus.entity(kind, name).ask("refuse")


@pytest.mark.parametrize("kind, client, retry", [
    ("plain", "bus", None), ("plain", "far", RetryPolicy()), ("stored", "far", None),
    ("stored", "direct", RetryPolicy())])
def test_cancelled_asks_never_start(world, name, quiet, kind, client, retry):
    bus = getattr(world, client)
    desk = bus.entity(kind, name)
    asks = [desk.ask_future("block", timeout=PATIENCE)]
    wait_until(lambda: SEEN[name])
    asks += [desk.ask_future("add", number, PATIENCE, retry=retry) for number in range(1000)]
    reach_worker(bus, kind, name)
    assert all(ask.cancel() for ask in asks)
    reach_worker(bus, kind, name)
    OPEN[name].set()
    assert desk.ask("add", "last", PATIENCE) == ["last"]
    assert SEEN[name] == ["blocked", "finished", "last"], "it did not opt in, so it finishes"


@both
@pytest.mark.parametrize("relay, method", [("relay", "wait_async"), ("relay_async", "wait")])
def test_cancelling_a_task_signals_the_chain_of_handlers(world, name, quiet, kind, relay, method):
    async def cancel():
        task = asyncio.create_task(world.far.entity(kind, name + "relay").ask_async(
            relay, {"to": [kind, name], "method": method}, PATIENCE))
        await asyncio.to_thread(wait_until, lambda: SEEN[name])
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(cancel())
    state = world.bus.entity(kind, name).ask("add", 1, PATIENCE / 2)
    assert state == ([1] if kind == "stored" else ["waiting", 1])
    assert SEEN[name] == ["waiting", True, 1]


def test_max_concurrency(world):
    asks = [world.bus.entity("limited", str(number % 40)).ask_future("work", timeout=PATIENCE)
            for number in range(200)]
    wait_until(lambda: Limited.running >= 8)
    OPEN["limited"].set()
    assert not any(ask.exception() for ask in asks) and Limited.most == 8


@both
def test_forty_clients_share_a_read(world, name, kind):
    with contextlib.ExitStack() as stack:
        asks = []
        for _ in range(40):
            bus = stack.enter_context(shardbus.connect(world.node.address))
            asks.append(bus.entity(kind, name).ask_future("build", "map", PATIENCE))
            reach_worker(bus, kind, name)
        asks.append(bus.entity(kind, name).ask_future("build", "other", PATIENCE))
        OPEN[name].set()
        assert [ask.result(PATIENCE) for ask in asks] == ["map"] * 40 + ["other"]
    assert SEEN[name].count("map") <= 2


@both
def test_the_context_names_the_caller(world, name, kind):
    world.ask("plain", name, "identify")
    for sender, how in (("é", "relay"), (b"\xff", "relay_async"), ("teller", "send")):
        world.ask(kind, sender, how, {"to": ["plain", name], "method": "identify"})
    wait_until(lambda: len(SEEN[name]) == 4)
    assert SEEN[name] == [None, (kind, "é"), (kind, b"\xff"), (kind, "teller")]


def test_the_form_of_a_message_id(world):
    assert world.ask("plain", "ann/1", "identify", operation=b"~ \xff") == "plain/ann%2F1/~%20%FF"
    ids = {world.ask("plain", "a", "identify") for _ in range(2)}
    assert len(ids) == 2 and all(re.fullmatch("plain/a/[0-9a-f]{32}", one) for one in ids)


def test_a_message_keeps_its_id_when_its_worker_is_killed(world, name, tmp_path):
    ids, process = tmp_path / "ids", world.worker_process(Mortal)
    world.ask("stored", name, "send",
              {"to": ["mortal", "m"], "method": "die_once", "payload": str(ids)})
    process.wait(PATIENCE)
    with shardbus.Worker(world.node.address, [Mortal]):
        wait_until(lambda: len(ids.read_text().split()) == 2)
    assert len(set(ids.read_text().split())) == 1


def test_the_tick_that_wakes_an_entity_is_handled(world, name):
    world.bus.entity("sleeper", name).activate()
    wait_until(lambda: SEEN[name][:2] == ["tick", "tick"])


@pytest.mark.parametrize("how, days", [("set_timer", 365), ("set_reminder", 36_500)])
def test_past_fractional_and_distant_times(world, name, quiet, how, days):
    due = [-1e12, -0.002, 0, 1e-7, 0.0015]
    for seconds in (days * 86_400, *due):
        world.ask("stored", name, "schedule", {"how": how, "seconds": seconds})
    wait_until(lambda: sorted(SEEN[name]) == due)


@pytest.mark.parametrize("caller", ["client", "worker"])
@pytest.mark.full  # tests/conformance has the default case
def test_long_asks_do_not_hold_up_another(world, name, caller):
    desk, watched = world.bus.entity("plain", name), world.far.entity("plain", name)
    for count in (2500, 5000):  # the client's send queue holds 4,096
        if caller == "client":
            for _ in range(2500):
                desk.ask_future("keep", timeout=PATIENCE)
        else:
            world.ask("plain", "opener", "open_many", {"to": ["plain", name], "count": 2500})
        wait_until(lambda count=count: watched.ask("kept", timeout=PATIENCE) == count)
    assert world.ask("plain", "a", "relay_async", {"to": ["plain", "b"], "method": "kept"}) == 0
    desk.ask("reject_kept", timeout=PATIENCE)


@both
@pytest.mark.parametrize("method, payload, counter", [
    ("missing", None, "tells_dropped"), ("add", {"wrong": 1}, "tells_dropped"),
    ("refuse", None, "tells_dropped"), ("reject", {"how": "fail"}, "rejections"),
    ("evens", 1, "rejections")])
def test_a_refused_tell_is_counted_once(world, name, caplog, kind, method, payload, counter):
    expected = {one: world.counted(one) + (one == counter)
                for one in ("tells_dropped", "rejections", "handler_failures")}
    world.bus.entity(kind, name).tell(method, payload)
    world.ask(kind, name, "kept")
    assert {one: world.counted(one) for one in expected} == expected
    assert caplog.text.count("cannot run") == (method in ("missing", "add"))
