"""The Python API of 0.1.0: errors, clients, workers and `python -m shardbus`."""

import asyncio
import concurrent.futures
import inspect
import json
import operator
import pathlib
import sys

import pytest
import shardbus

from .entities import Probe, Tally
from .harness import HERE, PACKAGE, PATIENCE, background, refusing_address, run, start_broker

MODULE = (sys.executable, "-m", "shardbus")
DEFAULT_NODE = "tcp://127.0.0.1:7400"  # only compared, never contacted
ERRORS = [
    (1, "timeout", "same_call", True),
    (2, "unknown_outcome", "same_call", True),
    (3, "no_such_method", "no", False),
    (4, "no_such_type", "after_refresh", False),
    (5, "handler_failed", "no", True),
    (6, "overloaded", "same_call", False),
    (7, "mailbox_full", "same_call", False),
    (8, "too_large", "no", False),
    (9, "malformed", "no", False),
    (10, "bad_frame", "no", False),
    (11, "unknown_kind", "no", False),
    (12, "no_session", "after_refresh", False),
    (13, "identity_set", "no", False),
    (14, "version_mismatch", "no", False),
    (15, "cluster_mismatch", "no", False),
    (16, "config_mismatch", "no", False),
    (17, "not_authorised", "no", False),
    (18, "duplicate_node", "no", False),
    (19, "stale_incarnation", "no", False),
    (20, "busy", "same_call", False),
    (21, "not_ready", "same_call", False),
    (22, "expired", "same_call", False),
    (23, "stopped", "no", False),
    (24, "would_deadlock", "no", False),
    (25, "decode_failed", "no", True),
    (26, "invalid_argument", "no", False),
    (27, "address_in_use", "no", False),
    (28, "stale_owner", "after_refresh", False),
    (29, "too_many_hops", "same_call", False),
    (30, "no_such_node", "after_refresh", False),
    (31, "unreachable", "same_call", False),
    (32, "exhausted", "no", False),
    (33, "no_reply", "no", True),
    (34, "bad_address", "no", False),
    (35, "internal", "no", True),
    (36, "stale_plan", "after_refresh", False),
]
# Each lambda has the released parameter list.
SIGNATURES = {
    "connect connect_async":
        lambda addresses=DEFAULT_NODE, *, timeout=5.0, cluster="", name="", route="any": ...,
    "Client AsyncClient": lambda addresses, cluster="", name="", max_waiting=4096, route="any": ...,
    "Client.entity AsyncClient.entity Worker.entity Context.entity":
        lambda self, type_name, entity_id: ...,
    "Entity.ask Entity.ask_future AsyncEntity.ask AsyncEntity.ask_future":
        lambda self, method, payload=None, timeout=5.0, operation=None: ...,
    "Entity.tell AsyncEntity.tell": lambda self, method, payload=None, operation=None: ...,
    "Worker":
        lambda addresses, classes, *, threads=4, cluster="", name="", window=(256, 4 << 20): ...,
    "Worker.start Worker.stop Worker.run Worker.serve": lambda self, timeout=5.0: ...,
    "Context.port": lambda self, address: ...,
    "ReplyPort.send": lambda self, value=None: ...,
    "ReplyPort.fail": lambda self, error: ...,
    "Refusal": lambda error: ...,
    "ShardbusError": lambda text="", code=None: ...,
    "error_from_code": lambda code, text="": ...,
    "host": lambda name, shards=256: ...,
    "shard_of": lambda entity_id, shard_count: ...,
}


@pytest.fixture(scope="module")
def bus(broker):
    with shardbus.Worker([broker.address], [Probe], threads=2, cluster="shardbus", name="w"):
        broker.ctl("wait", "--type", "probe")
        with shardbus.connect(broker.address) as client:
            yield client


@pytest.fixture
def fresh_broker():
    with start_broker("fresh", "--builtin-types", "false") as started:
        yield started


def test_the_intended_package_is_imported():
    assert pathlib.Path(shardbus.__file__).parents[1].samefile(PACKAGE)
    assert isinstance(shardbus.__version__, str)


@pytest.mark.parametrize("names", SIGNATURES)
def test_parameter_names_positions_and_defaults(names):
    released = inspect.signature(SIGNATURES[names]).parameters
    for name in names.split():
        assert name.split(".")[0] in shardbus.__all__
        current = inspect.signature(operator.attrgetter(name)(shardbus))
        current.bind(**dict.fromkeys(released))  # fails on a new required parameter
        for position, old in enumerate(released.values()):
            new = current.parameters[old.name]
            assert old.default in (old.empty, new.default), (name, old)
            if old.kind is old.POSITIONAL_OR_KEYWORD:
                assert (list(current.parameters)[position], new.kind) == (old.name, old.kind)


def test_error_classes():
    for code, name, retry, may_have_happened in ERRORS:
        class_name = name.title().replace("_", "")
        assert class_name in shardbus.__all__
        kind = getattr(shardbus, class_name)
        error = shardbus.error_from_code(code, "detail")
        assert isinstance(error, kind) and isinstance(error, shardbus.ShardbusError)
        assert error.text == "detail" and "detail" in str(error)
        for subject in (kind, kind(), error):
            assert (subject.code, subject.name, subject.retry) == (code, name, retry)
            assert subject.may_have_happened is may_have_happened, name
    assert issubclass(shardbus.Timeout, TimeoutError)
    unknown = shardbus.error_from_code(60000)
    assert (unknown.code, unknown.name, unknown.may_have_happened) == (60000, "unknown_error", True)
    assert shardbus.Refusal(unknown).error is unknown


def test_shard_of():
    ids = [b"", b"cart-42", b"x{cart-42}y", b"{}", b"\xff"]
    assert [shardbus.shard_of(one, 1000) for one in ids] == [37, 468, 468, 797, 646]


@pytest.mark.parametrize("route", ["any", "owners"])
def test_client(broker, route):
    with shardbus.connect([broker.address], cluster="shardbus", name="c", route=route) as client:
        counter = client.entity("counter", route)
        assert isinstance(client, shardbus.Client) and isinstance(counter, shardbus.Entity)
        assert (counter.type, counter.id) == ("counter", route.encode())
        counter.tell("add", {"amount": 2}, operation="first")
        assert counter.ask("add", {"amount": 3}, PATIENCE, b"second") == 5
        future = client.entity("counter", route.encode()).ask_future("get", timeout=None)
        assert isinstance(future, concurrent.futures.Future) and future.result(PATIENCE) == 5
    with pytest.raises(shardbus.Stopped):
        counter.ask("get")


def test_client_constructor(broker):
    with shardbus.Client(broker.address, "", "c", 16, "any") as client:
        assert client.entity("echo", "").ask("say", 1) == 1
        client.close()


@pytest.mark.parametrize("route", ["any", "owners"])
def test_async_client(broker, route):
    async def main():
        async with await shardbus.connect_async(broker.address, route=route) as client:
            counter = client.entity("counter", f"async-{route}")
            assert isinstance(client, shardbus.AsyncClient)
            assert isinstance(counter, shardbus.AsyncEntity)
            counter.tell("add", {"amount": 1})
            asks = [asyncio.create_task(counter.ask("add", {"amount": 1})) for _ in range(3)]
            assert await asyncio.gather(*asks) == [2, 3, 4]
            assert await asyncio.wrap_future(counter.ask_future("get")) == 4
            with pytest.raises(shardbus.NoSuchMethod):
                await counter.ask("missing")
            await client.aclose()

    asyncio.run(main())


def test_payloads_and_largest_names(bus):
    echo = bus.entity("echo", b"\xff" * 256)
    values = [None, True, -2**63, 2**64 - 1, 2.0, "\u00e4", b"\xff", [1, [2]], {"a": {1: 2}}]
    assert repr(echo.ask("m" * 128, values)) == repr(values)
    assert echo.ask("say", (1, 2)) == [1, 2]
    assert len(echo.ask("say", bytes(1_000_000))) == 1_000_000


def test_builtin_types(bus):
    counter, entry = bus.entity("counter", "builtin"), bus.entity("kv", "builtin")
    assert [counter.ask("add", {"amount": n}) for n in (2**64 - 1, 2)] == [2**64 - 1, 1]
    assert [counter.ask(method) for method in ("add", "reset", "get")] == [1, None, 0]
    assert entry.ask("set", "x") is None
    assert [entry.ask(method) for method in ("get", "delete") * 2] == ["x", True, None, False]


def test_connection_errors(broker):
    with refusing_address() as address:
        with pytest.raises(shardbus.Unreachable):
            shardbus.connect(address, timeout=0.1)
        with shardbus.connect([address, broker.address], timeout=PATIENCE) as client:
            assert client.entity("echo", "").ask("say", 1) == 1
    with pytest.raises(shardbus.ClusterMismatch):
        shardbus.connect(broker.address, cluster="other")
    with pytest.raises(shardbus.BadAddress):
        shardbus.connect("tcp://")
    with pytest.raises(shardbus.InvalidArgument):
        shardbus.connect(broker.address, route="no such route")


@pytest.mark.parametrize("method, payload, reply", [
    ("arguments", None, [[], {}]),
    ("arguments", {"a": 1}, [[], {"a": 1}]),
    ("arguments", [1, 2], [[[1, 2]], {}]),
    ("arguments", {1: 2}, [[{1: 2}], {}]),
    ("annotated", {"item": {"price": 2}, "count": 3}, 6),
    ("who", None, ["probe", "p", b"p", "a", True]),
    ("nested", 7, 7),
    ("nested_in_coroutine", 8, 8),
    ("forward", None, "second"),
])
def test_handler_replies(bus, method, payload, reply):
    assert bus.entity("probe", "p").ask(method, payload) == reply


@pytest.mark.parametrize("method, error", [
    ("missing", shardbus.NoSuchMethod),
    ("_private", shardbus.NoSuchMethod),
    ("save", shardbus.NoSuchMethod),
    ("annotated", shardbus.DecodeFailed),
    ("throw", shardbus.HandlerFailed),
    ("nested_failure", shardbus.HandlerFailed),
    ("refuse", shardbus.NotAuthorised),
    ("fail", shardbus.NotAuthorised),
    ("drop", shardbus.NoReply),
])
def test_handler_errors(bus, method, error):
    with pytest.raises(error):
        bus.entity("probe", "p").ask(method)


def test_deferred_reply_and_timeout(bus):
    probe = bus.entity("probe", "deferred")
    held = probe.ask_future("hold")
    assert probe.ask("release", "late") == [True, False]
    assert held.result(PATIENCE) == "late"
    # On a busy machine the deadline may pass before the message is sent.
    with pytest.raises((shardbus.Timeout, shardbus.Expired)):
        probe.ask("hold", timeout=0.05)


def test_state_passes_to_the_next_worker(fresh_broker):
    with shardbus.connect(fresh_broker.address) as client:
        first = shardbus.Worker(fresh_broker.address, [Tally]).start(PATIENCE)
        fresh_broker.ctl("wait", "--type", "tally")
        assert client.entity("tally", "t").ask("add", 4) == 4
        with shardbus.Worker(fresh_broker.address, [Tally], window=(16, 4 << 20)) as second:
            first.stop(PATIENCE)
            assert second.entity("tally", "t").ask("add") == 5


def test_worker_under_asyncio(fresh_broker):
    async def main():
        serving = asyncio.create_task(shardbus.Worker(fresh_broker.address, [Probe]).serve())
        await asyncio.to_thread(fresh_broker.ctl, "wait", "--type", "probe")
        async with await shardbus.connect_async(fresh_broker.address) as client:
            assert await client.entity("probe", "p").ask("forward") == "second"
        serving.cancel()
        with pytest.raises(asyncio.CancelledError):
            await serving

    asyncio.run(main())


def test_module_ask_and_tell(broker):
    command = (*MODULE, "--connect", broker.address, "--connect", broker.address)
    run(*command, "tell", "kv", "module", "set", '{"a": [1, null]}')
    done = run(*MODULE, "ask", "kv", "module", "get", "--timeout", "30.5",
               env={"SHARDBUS_NODE": f"{broker.address},{broker.address}"})
    assert json.loads(done.stdout) == {"a": [1, None]}
    run(*command, "ask", "kv", "module", "missing", code=1)
    run(*command, "ask", "kv", "module", "set", "{", code=2)
    run(*command, "worker", "no_such_module:Class", code=2)


def test_module_worker(fresh_broker):
    with background(*MODULE, "--connect", fresh_broker.address, "worker", "entities:Tally",
                    "entities:Probe", "--threads", 2, cwd=HERE) as worker:
        fresh_broker.ctl("wait", "--type", "tally", "--type", "probe")
        assert fresh_broker.ctl("ask", "tally", "t", "add")["reply"] == 1
        worker.terminate()
        assert worker.wait(PATIENCE) == 0
