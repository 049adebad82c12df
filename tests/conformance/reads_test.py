"""Watches, views, queries and stored ids in TypeScript, Go and Java ("Reads" in README.md)."""

import contextlib
import signal

import msgpack
import pytest
from keyed import Keys, reload
from processes import Site
from raw_peer import ASK, ERROR, HELLO, REPLY, FakeNode
from runners import PATIENCE
from scripts import Stage, unique
from tap import HEADERS, Tap
from waiting import wait_until

WITHDRAW = 22
NO_SUCH_METHOD, NO_SUCH_TYPE, OVERLOADED, STOPPED = 3, 4, 6, 23
KINDS = {"typescript": ("state", "events", "map"), "go": ("state", "events"),
         "java": ("state", "events")}
LONG = {"timeout_ms": 60_000}


class App(contextlib.ExitStack):
    """A client in one runner, and types that no other test uses."""

    def __init__(self, runner, *addresses, **keys):
        super().__init__()
        self.runner, self.label, self.kind = runner, unique(), "state"
        runner.call("connect", client=self.label, addresses=addresses, **LONG, **keys)
        self.callback(runner.call, "close", client=self.label)

    def host(self, *addresses, **options):
        """Returns the function that stops the worker."""
        worker, stack = unique(), self.enter_context(contextlib.ExitStack())
        self.runner.call("host", worker=worker, tallies=self.label, addresses=addresses, **LONG,
                         **options)
        stack.callback(self.runner.call, "stop", worker=worker, deadline_ms=60_000)
        return stack.close

    def start(self, do="read", **fields):
        return self.runner.start(do, client=self.label, type=f"{self.label}_{self.kind}", **fields)

    def ask(self, entity, method, payload=None):
        return self.start("ask", id_hex=entity.encode("latin-1").hex(), method=method, retry=True,
                          payload=msgpack.packb(payload).hex(), **LONG).result(PATIENCE)

    def add(self, entity, amount):
        assert self.ask(entity, "add", amount) == {"value": "c0"}

    def watch(self, count=1, method="view"):
        """Watches the entity `a`, and returns the function that starts an action on that."""
        name = unique()
        items(self.start(action="watch", name=name, id="a", method=method, count=count))
        return lambda action="next": self.start(action=action, name=name)

    def query(self, count=1000, **fields):
        return self.start(action="query", count=count, **fields)


def items(future):
    result = future.result(PATIENCE)
    assert "error" not in result, result
    return result.get("items")


def error(future):
    return future.result(PATIENCE).get("error")


def rows(**totals):
    return [[entity, [total, total]] for entity, total in totals.items()]


def sent(tap, kind, type_name="$watch"):
    return [one for one in tap.envelopes if one[0] == kind and one[3] == type_name]


def waiting(watch, tap, count=1):
    """Starts a read, and returns its future once its polls are on their way."""
    goal, read = len(sent(tap, ASK)) + count, watch()
    wait_until(lambda: len(sent(tap, ASK)) >= goal, "the polls are sent")
    return read


@pytest.fixture(scope="module")
def stage(runners):
    with Stage(runners, "--client-credit", "64") as shared:
        yield shared


@pytest.fixture(params=KINDS)
def package(request):
    return request.param


@pytest.fixture
def runner(stage, package):
    return stage.runners[package]


@pytest.fixture
def tap(stage):
    with Tap(stage.node) as recording:
        yield recording


@pytest.fixture
def app(runner, tap):
    with App(runner, tap.address) as connected:
        yield connected


def test_a_watch_is_lazy_and_ends_on_the_latest_value(app, tap):
    app.host(tap.address)
    watch = app.watch()
    app.add("a", 1)
    assert not sent(tap, ASK)
    assert items(watch()) == [[101, 101]]
    read = waiting(watch, tap)
    app.add("a", 0)
    app.add("a", 1)
    assert items(read) == [[102, 102]]
    for _ in range(5):
        app.add("a", 1)
    seen = [102]
    while seen[-1] != 107:
        seen.append(items(watch())[0][0])
    assert seen == sorted(set(seen))
    assert not any(poll[HEADERS] for poll in sent(tap, ASK))


@pytest.mark.parametrize("count", [300, pytest.param(10_000, marks=pytest.mark.full)])
def test_watches_beyond_the_credit_do_not_block_asks(app, tap, count):
    app.host(tap.address)
    watch = app.watch(count)
    assert items(watch()) == [[100, 100]] * count
    read = waiting(watch, tap, count)
    app.add("a", 1)
    assert items(read) == [[101, 101]] * count


def test_a_waiting_watch_ends_when_it_or_its_client_is_closed(app, tap, package):
    app.host(tap.address)
    closed, aborted, orphaned = watches = app.watch(), app.watch(2), app.watch()
    for watch in watches:
        items(watch())
    read = waiting(closed, tap)
    items(closed("close"))
    assert items(read) == items(closed()) == [None]
    read = waiting(aborted, tap, 2)
    items(aborted("abort"))
    assert error(read) == "cancelled"
    wait_until(lambda: len(sent(tap, WITHDRAW)) == 3, "the polls are withdrawn")
    app.add("a", 1)
    if package == "java":  # cancelling a future ends only that read
        assert items(aborted()) == [[101, 101]] * 2
    assert items(orphaned()) == [[101, 101]]
    read = waiting(orphaned, tap)
    items(app.start("close"))
    assert error(read) == "stopped"


def test_a_watch_ends_with_a_lasting_error(app, tap):
    app.host(tap.address)
    assert error(app.watch(method="add")()) == "invalid_argument"
    app.kind = "absent"
    assert error(app.watch()()) == "no_such_type"


@pytest.mark.parametrize("end, successor", [
    (signal.SIGKILL, "b"), pytest.param(signal.SIGTERM, "a", marks=pytest.mark.full)])
def test_a_watch_survives_its_node(stage, tmp_path, end, successor):
    with Site(tmp_path) as site, contextlib.ExitStack() as stack:
        reads = {}
        for package in KINDS:
            app = stack.enter_context(App(stage.runners[package], *site.addresses.values()))
            app.host(*site.addresses.values())
            app.add("a", 1)
            watch = app.watch()
            assert items(watch()) == [[101, 101]]
            reads[app] = watch()
            app.add("a", 0)
        site.node.send(end)
        site.node.wait()
        site.start(successor)
        for app, read in reads.items():
            app.add("a", 1)
            assert items(read) == [[102, 102]]


@pytest.mark.full
def test_a_watch_ends_when_its_key_is_revoked(runner, tmp_path):
    keys = Keys(tmp_path)
    reader = keys.admit("reader", call={"*": ["view"]})
    with keys.daemon("--store", "memory") as node, \
            App(runner, node.ready().address, **keys.client(reader)) as app:
        app.host(node.address, **keys.client())
        watch = app.watch()
        items(watch())
        read = watch()
        keys.revoke("reader")
        reload(node)
        assert error(read) == "not_authorised"


def test_a_view_follows_each_commit(app, tap, package):
    app.host(tap.address, views=True)
    for app.kind in KINDS[package]:
        for total in (4, 8, 12):
            app.add("a", 4)
            assert items(app.query()) == rows(a=total)
        failed = app.ask("a", "add", 1)
        assert failed["error"] == "handler_failed" and "unlucky" in failed["text"]
        assert items(app.query()) == rows(a=12)
        app.add("a", -12)
        assert items(app.query()) == []
        app.add("a", 2)
        assert items(app.query()) == rows(a=2)
        assert "value" in app.ask("a", "erase")
        assert items(app.query()) == items(app.start(action="ids")) == []
    assert ("$patch" in repr(tap.envelopes)) == ("map" in KINDS[package])


def test_a_query_filters_sorts_and_pages_lazily(app, tap):
    app.host(tap.address, views=True)
    totals = {"d": 1, "b": 2, "e": 3, "a": 4, "c": 5}
    for entity, total in totals.items():
        app.add(entity, total)
    assert items(app.query(2, order_by="total", page_size=2)) == rows(d=1, b=2)
    assert not any(msgpack.unpackb(ask[-1]).get("after") for ask in sent(tap, ASK, "$node"))
    assert items(app.query(order_by="at", page_size=2)) == rows(**totals)
    assert items(app.query(where=[["total", "=", 3]])) == rows(e=3)
    assert items(app.query(where=[["at", ">=", 2], ["total", "<", 5]], order_by="total",
                           descending=True)) == rows(a=4, e=3, b=2)
    assert items(app.query(where=[["total", "in", [2, 5, 9]]])) == rows(b=2, c=5)
    assert items(app.query(order_by="total", page_size=2, limit=3)) == rows(d=1, b=2, e=3)
    assert items(app.query(limit=1)) == rows(a=4)
    assert msgpack.unpackb(sent(tap, ASK, "$node")[-1][-1])["limit"] == 1
    assert error(app.query(where=[["total", "~", 1]])) == "invalid_argument"
    assert error(app.query(page_size=1001)) == "invalid_argument"
    app.add("\xff", 1)
    assert sorted(items(app.start(action="ids"))) == b"abcde\xff".hex(" ").split()


def test_a_view_is_opt_in_and_can_be_filled_later(app, tap, package):
    stop = app.host(tap.address)
    for app.kind in KINDS[package]:
        app.add("a", 13)  # for which the view would fail
        app.add("a", 1)
    for hello in (one[3] for one in tap.envelopes if one[0] == HELLO):
        assert "views" not in hello["features"]
        assert not any("view" in keys for keys in hello.get("behaviours", {}).values())
    stop()
    app.host(tap.address, views=True)
    for app.kind in KINDS[package]:
        assert items(app.query()) == []
        assert app.ask("a", "$view") == {"value": "c0"}
        assert items(app.query()) == rows(a=14)


def test_a_worker_with_a_view_refuses_a_node_without_the_feature(runner, tap):
    tap.edit = lambda body: [
        body if b"behaviours" in body else body.replace(b"\xa5views", b"\xa5other")]
    result = runner.start("host", worker=unique(), tallies=unique(), views=True,
                          **tap.place).result(PATIENCE)
    assert result["error"] == "config_mismatch" and "upgrade" in result["text"]


def test_an_old_node_gives_version_mismatch(runner):
    def answer(method, _):
        return (ERROR, NO_SUCH_TYPE, "$watch") if method == "next" else (ERROR, NO_SUCH_METHOD, "")

    with FakeNode(answer) as node, App(runner, node.address) as app:
        for read in (app.watch()(), app.query(), app.start(action="ids")):
            assert error(read) == "version_mismatch"


def test_reads_continue_after_empty_answers_and_transient_errors(runner):
    record = {"total": 7, "at": "1970-01-01T00:00:07.000000000Z"}
    answers = {
        "next": [[b"1", None], OVERLOADED, STOPPED, [b"2", msgpack.packb(record)],
                 [b"3", msgpack.packb("no record")]],
        "query": [{"rows": [], "next": b"1"}, OVERLOADED, {"rows": [[b"a", record]], "next": None}],
        "stored_ids": [{"ids": [b""], "next": b"1"}, {"ids": [b"a"], "next": None}]}

    def answer(method, number):
        given = answers[method][number - 1]
        return (ERROR, given, "") if isinstance(given, int) else (REPLY, msgpack.packb(given))

    with FakeNode(answer) as node, App(runner, node.address) as app:
        watch = app.watch()
        assert items(watch()) == [[7, 7]]
        assert error(watch()) == "decode_failed"
        assert items(app.query()) == rows(a=7)
        assert items(app.start(action="ids")) == ["", "61"]
