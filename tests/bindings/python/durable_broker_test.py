"""Durable Python entities on a real broker with SQLite."""

import asyncio
import concurrent.futures
import contextlib
import re
import signal
import sqlite3
import time

import pytest
import shardbus
from daemons import SOURCE
from durable_cluster import Cluster
from durable_entities import Added, Items, Plain, variant
from raw_peer import wait_until


class Lists(Cluster):
    def __init__(self, folder, *classes):
        super().__init__(["--builtin-types", "false", "--store", f"sqlite:{folder}/db"], classes)

    def __call__(self, method, payload=None, at="a", **options):
        return self.ask("list", at, method, payload, **options)

    def later(self, method, payload=None, at="a", timeout=30, **options):
        return self.bus.entity("list", at).ask_future(method, payload, timeout, **options)

    def context(self, name, *arguments, at="a"):
        self("call", {"name": name, "arguments": arguments}, at)

    def wait_items(self, items, at="a"):
        wait_until(lambda: len(self("get", at=at)) >= len(items), f"{at} has {len(items)} items")
        assert self("get", at=at) == items


@pytest.fixture(params=[pytest.param("state", marks=pytest.mark.full), "events"])
def persistence(request):
    return request.param


@pytest.fixture
def lists(tmp_path, persistence):
    with Lists(tmp_path, variant(persistence, snapshot_every=7)) as cluster:
        yield cluster.start()


# For behaviour that does not depend on the kind of persistence.
once = pytest.mark.parametrize("persistence", ["events"])
# For what the default run checks with both kinds.
both = pytest.mark.parametrize("persistence", ["state", "events"])


@both
def test_a_killed_broker_keeps_what_it_acknowledged(lists):
    ids = [b"", b"\0\xff", b"x" * 256]
    futures = {one: [] for one in ids}
    for number in range(300):
        for one in ids:
            futures[one].append(lists.later("add" if one else "add_each", number, one))
    assert futures[ids[1]][30].result() == 31
    lists.node.send(signal.SIGKILL)
    lists.restart()
    for one in ids:
        items = lists("get", at=one)
        assert items == list(range(len(items)))
        assert all(future.exception() for future in futures[one][len(items):])


def test_a_killed_worker_loses_only_its_running_handler(tmp_path):
    with Lists(tmp_path) as lists:
        lists.start().worker_process(Items)
        assert lists("add", [{1: b"\xff"}]) == 1
        assert lists.later("add_and_die", 2).exception().may_have_happened
        lists.classes = [Items]
        lists.add_worker()
        assert lists("get") == [[{1: b"\xff"}]]


@once
def test_a_worker_is_replaced_under_load(lists):
    old, futures = lists.worker, [lists.later("add", number) for number in range(300)]
    lists.add_worker()
    old.stop()
    assert [future.result() for future in futures] == list(range(1, 301))
    assert lists.restart(signal.SIGTERM)("get") == list(range(300))


def test_failures_among_pipelined_turns_roll_back_alone(lists):
    items = ["bad" if number % 9 in (0, 1) else number for number in range(60)]
    good = [item for item in items if item != "bad"]
    for item, future in [(item, lists.later("add", item)) for item in items]:
        if item == "bad":
            assert isinstance(future.exception(), shardbus.HandlerFailed)
        else:
            assert future.result() == good.index(item) + 1
    assert isinstance(lists.later("nothing").exception(), shardbus.NoSuchMethod)
    assert isinstance(lists.later("add").exception(), shardbus.DecodeFailed)
    lists("send", {"to": "witness", "items": ["last"]})
    lists.wait_items(["last"], "witness")
    assert lists.restart()("get") == good and lists("revision") == len(good)


@pytest.mark.parametrize("every, keep, snapshot, first", [
    (5, None, 10, 1), (5, 0, 10, 11), (5, 3, 10, 8), (0, 0, 0, 1)])
def test_snapshots_and_retention(tmp_path, every, keep, snapshot, first):
    with Lists(tmp_path, variant("events", snapshot_every=every, keep_events=keep)) as lists:
        lists.start()
        for number in range(11):
            lists("add", number)
            lists("$passivate")
        lists("remove", 0)
        assert lists.restart()("get") == list(range(1, 11))
        assert lists.ctl("state", "list", "a")["state_revision"] == snapshot
        events = lists.ctl("events", "list", "a")["events"]
        assert [event["revision"] for event in events] == list(range(first, 13))


@both
def test_erase_keeps_only_the_revision(lists):
    for one in "ab":
        for number in range(9):
            lists.later("add", number, one)
        lists.context("set_reminder", "r", 3600, "add", 1, at=one)
        erased = lists.later("call", "erase", one)
    assert lists("add", "new", "b") == 1 and erased.result() is None
    assert lists("get") == []
    assert not lists.restart().ctl("state", "list", "a")["stored"]
    assert (lists("get"), lists("revision")) == ([], 10)
    assert (lists("get", at="b"), lists("revision", at="b")) == (["new"], 11)


def test_one_writer_of_a_revision_wins(lists):
    assert lists("revision") == 0
    first, *others = [lists.later("add_at", {"item": item, "revision": 0}) for item in "xyz"]
    assert first.result() == 1
    assert all(isinstance(other.exception(), shardbus.RevisionConflict) for other in others)
    assert lists.restart()("add_at", {"item": "y", "revision": 1}) == 2


class Upgraded(Items):
    def upgrade_state(self, version, state):
        return [f"{item} of {version}" for item in state]

    def upgrade_event(self, version, event):
        return Added(f"{event['item']} of {version}")


class Unloadable(Items):
    def load(self, state):
        raise OSError("no licence")


@pytest.mark.parametrize("rolls_back", [False, pytest.param(True, marks=pytest.mark.full)])
def test_upgrades_and_failed_recoveries(lists, persistence, rolls_back):
    def refused(cls, text, timeout=30):
        before, lists.classes = lists.ctl("state", "list", "a"), [cls]
        lists.restart()
        for future in [lists.later("add", "lost", timeout=timeout) for _ in range(3)]:
            with pytest.raises(shardbus.RecoveryFailed, match=text):
                future.result()
        lists.node.wait_for_log("entity.recovery_failed")
        assert lists("get", at="other") == [] and lists.ctl("state", "list", "a") == before

    for number in range(9):
        lists("add", number)
    refused(variant(persistence, Unloadable), "no licence")
    refused(variant(persistence, version=2), "upgrade_state")
    lists.classes = [variant(persistence, Upgraded, version=2)]
    assert lists.restart()("add", "new") == 10
    assert lists.restart()("get") == [*(f"{number} of 1" for number in range(9)), "new"]
    if rolls_back:  # the asks wait for a newer worker until their timeout
        refused(variant(persistence), "has version 2.*run the newer", timeout=8)


def test_a_type_can_change_its_persistence(tmp_path):
    with Lists(tmp_path) as lists:
        for count, persistence in enumerate(["state", "events", "state", "events"], 1):
            lists.classes = [variant(persistence)]
            assert lists.restart()("add", count) == count == lists("revision")


def test_operation_ids_survive_a_crash(lists):
    def add_all():
        futures = [lists.later("add_each" if number > 9 else "add", number, operation=f"o{number}")
                   for number in range(20)]
        return [future.result() for future in futures]

    assert add_all() == list(range(1, 21)) == add_all()
    lists.restart()
    assert add_all() == list(range(1, 21)) and lists("get") == list(range(20))
    with pytest.raises(shardbus.OperationConflict):
        lists("add", "other", operation="o1")


@once
def test_the_outbox_delivers_once_and_in_order_across_a_crash(lists):
    lists.later("add_slowly", "uncommitted", "b")
    assert lists.classes[0].entered.wait(30)
    for start in (0, 100):
        lists("send", {"to": "b", "items": list(range(start, start + 100))})
    lists.node.send(signal.SIGKILL)
    lists.node.wait()
    lists.classes[0].go.set()
    lists.restart()
    wait_until(lambda: lists("get", at="b"), "the first delivery")
    lists.restart().wait_items(list(range(200)), "b")
    wait_until(lambda: not lists.ctl("state", "list", "a")["outbox"], "an empty outbox")
    assert lists("get", at="b") == list(range(200))


def test_the_outbox_delivers_again_after_a_plain_receivers_worker_died(tmp_path):
    with Lists(tmp_path, Items) as lists:
        dying = lists.start().worker_process(Plain)
        assert lists.ask("plain", "p", "get") == []
        lists.enter_context(shardbus.Worker(lists.node.address, [Plain]))
        lists("send", {"to": "p", "items": [1, 2], "type_name": "plain"})
        assert dying.wait(30) == 1
        wait_until(lambda: lists.counter("outbox_messages") == 0, "the outbox is empty")
        assert lists.ask("plain", "p", "get") == [1, 2]


@once
def test_refused_tells_become_dead_letters(lists):
    lists("send", {"to": "b", "items": [0], "method": "nothing"})
    lists("send", {"to": "b", "items": [1, "bad", 2]})
    lists.wait_items([1, 2], "b")
    wait_until(lambda: len(lists.ctl("dead-letters")["dead_letters"]) == 2, "two dead letters")
    lists.node.wait_for_log("outbox.dead_letter")
    letters = lists.restart().ctl("dead-letters")["dead_letters"]
    assert [letter["error"] for letter in letters] == ["no_such_method", "handler_failed"]


def test_reminders_wake_an_entity_after_a_crash(tmp_path):
    with Lists(tmp_path, Items) as lists:
        lists.start().context("set_reminder", "once", 3600, "add", "replaced")
        lists.context("set_reminder", "once", 0.3, "send", {"to": "b", "items": ["woke"]})
        lists.context("set_periodic_reminder", "often", 0.05, "add", "tick", at="c")
        lists("$passivate")
        lists.restart().wait_items(["woke"], "b")
        before = len(lists("get", at="c"))
        wait_until(lambda: len(lists("get", at="c")) > before + 1, "two more ticks")
        lists.context("cancel_reminder", "often", at="c")
        ticks = lists("get", at="c")
        lists.context("set_reminder", "last", 0.15, "add", "end", at="c")
        lists.wait_items([*ticks, "end"], "c")
        assert lists.ctl("state", "list", "a")["reminders"] == []


@once
def test_entities_ask_entities(lists):
    futures = [lists.later("relay", ["b", "c"]) for _ in range(20)]
    assert [future.result() for future in futures] == [[[[]]]] * 20
    with pytest.raises(shardbus.HandlerFailed, match="call_cycle"):
        lists("relay", ["b", "a"])
    lists.restart()
    assert [lists("get", at=one) for one in "abc"] == [[2] * 20, [1] * 20, [0] * 20]


@once
def test_deferred_and_forwarded_replies(lists):
    waiting, _ = lists.later("next_item"), lists.later("add", "bad")
    assert isinstance(waiting.exception(), shardbus.HandlerFailed)
    waiting, _ = lists.later("next_item"), lists.later("add", "x")
    assert waiting.result() == "x" and lists("forward", "b") == 1
    assert lists.restart()("get") == ["x"] and lists("get", at="b") == ["answered"]


@once
def test_a_refused_tell_is_rolled_back(lists):
    lists.bus.entity("list", "a").tell("add_and_refuse", 1)
    assert lists("get") == []


@once
def test_a_rollback_ends_the_asks_that_the_old_object_kept(lists):
    waiting, _ = lists.later("next_item"), lists.later("add_at", {"item": 1, "revision": 9})
    assert isinstance(waiting.exception(), shardbus.HandlerFailed)


class Excessive(Items):
    @shardbus.on_activate
    def opened(self):
        if self.ctx.id == "eager":
            self.overbook()

    def overbook(self):
        self.add("refused")
        for number in range(10_001):
            self.ctx.set_reminder(str(number), 3600, "get")

    @shardbus.batch
    def add_some(self, items):
        return [self.add(item) if item else shardbus.Refusal(shardbus.Overloaded())
                for item in items]


def test_a_turn_that_the_broker_refuses_fails_alone(tmp_path):
    with Lists(tmp_path, variant("events", Excessive)) as lists:
        refused = lists.start().later("overbook")
        for number in range(20):
            lists.bus.entity("list", "a").tell("add", number)
        assert "reminders" in str(refused.exception()) and lists("get") == list(range(20))
        with pytest.raises(shardbus.RecoveryFailed, match="reminders"):
            lists("get", at="eager")


def test_a_refused_item_of_a_batch_does_not_block_the_outbox(tmp_path):
    with Lists(tmp_path, variant("events", Excessive)) as lists:
        lists.start()("send", {"to": "b", "items": [1, 0, 2], "method": "add_some"})
        wait_until(lambda: not lists.ctl("state", "list", "a")["outbox"], "an empty outbox")
        assert lists("get", at="b") == [1, 2]
        assert len(lists.ctl("dead-letters")["dead_letters"]) == 1


class Hooked(Items):
    @shardbus.on_activate
    def opened(self):
        self.add("opened")

    @shardbus.on_deactivate
    async def closed(self, reason):
        self.add(reason)


def test_hooks_are_stored_unless_they_follow_a_failure(tmp_path, persistence):
    with Lists(tmp_path, variant(persistence, Hooked)) as lists:
        lists.start().context("passivate")
        assert lists.later("add", "bad").exception()
        assert lists("get") == ["opened", "requested", "opened", "opened"]
        lists.worker.stop()
        assert lists.restart(signal.SIGTERM)("get")[4:] == ["moved", "opened"]


def test_evicted_entities_keep_their_state(tmp_path, persistence):
    with Lists(tmp_path, variant(persistence, max_active=3)) as lists:
        lists.start()
        for count in range(1, 4):
            futures = [lists.later("add", count, str(number)) for number in range(40)]
            assert {future.result() for future in futures} == {count}


def test_a_handler_may_outlast_the_lease(tmp_path):
    cls = variant("state")
    with Lists(tmp_path, cls) as lists:
        lists.flags += ["--lease-time", "1s", "--store-timeout", "1s"]
        before, slow = lists.start().later("add", 1), lists.later("add_slowly", 2)
        assert before.result() == 1 and cls.entered.wait(30)
        assert lists("add", 1, "{a} neighbour") == 1
        time.sleep(1.3)
        cls.go.set()
        assert slow.result() == 2 and lists.restart()("get") == [1, 2]


def check_large(lists, megabytes):
    lists("grow", megabytes << 19)
    digest = lists("grow", megabytes << 19)
    assert lists.later("add", "bad").exception() and lists("digest") == digest
    assert lists.restart()("digest") == digest


def test_states_and_journals_of_several_frames(lists):
    check_large(lists, 3)


def test_a_broker_refuses_what_it_cannot_store(tmp_path):
    with Cluster([], [Items]) as cluster, pytest.raises(shardbus.ConfigMismatch, match="store"):
        cluster.start()
    with Lists(tmp_path, Items) as lists:
        lists.start().classes = [variant("events")]
        with pytest.raises(shardbus.ConfigMismatch, match="persistence"):
            lists.add_worker()


@once
def test_a_set_is_the_same_message_in_any_order(lists):
    one, other = {8, 0}, {0, 8}  # their hashes collide, so they keep these orders
    assert list(one) != list(other)
    assert [lists("add", items, operation="new") for items in (one, other)] == [1, 1]

    assert lists("add", list(one), operation="old") == 2  # as 0.2.0 sent the set
    assert lists("add", one, operation="old") == 2
    repeat = lists.bus.entity("list", "a").ask_async("add", one, 30, "old",
                                                     retry=shardbus.RetryPolicy())
    assert asyncio.run(repeat) == 2
    with pytest.raises(shardbus.OperationConflict):
        lists("add", {16, 0}, operation="old")
    assert lists("get") == [[0, 8], [8, 0]]


def test_the_examples_of_the_manual(tmp_path):
    names = {"__name__": __name__}
    for page in ("README.md", "docs/durability.md"):
        text = (SOURCE / "bindings/python" / page).read_text()
        exec(re.search(r"```python\n(.*?)```", text, re.S)[1], names)
    with Lists(tmp_path, names["Wallet"], names["Account"]) as cluster:
        assert cluster.start().ask("wallet", "ann", "add", 5) == 5
        cluster.ask("account", "ann", "deposit", 10)
        cluster.ask("account", "ann", "transfer", {"to": "bob", "amount": 3})
        assert cluster.restart().ask("wallet", "ann", "add", 5) == 10
        assert cluster.ask("account", "ann", "get") == 7
        wait_until(lambda: cluster.ask("account", "bob", "get") == 3, "the transfer arrives")


@pytest.mark.parametrize("persistence", ["state"])
def test_a_reply_from_a_thread_waits_until_the_state_is_saved(lists):
    for delay in (0, 1, 50):
        assert lists("add_later", delay) == delay
        assert lists("$passivate") is True
    assert lists("get") == [0, 1, 50]


@once
def test_a_reply_from_a_thread_waits_for_the_commit_that_it_reveals(lists, tmp_path):
    waiting = lists.later("next_item")
    assert lists("get") == []
    with contextlib.closing(sqlite3.connect(tmp_path / "db", isolation_level=None)) as database:
        database.execute("BEGIN IMMEDIATE")
        added = lists.later("add_and_answer_later", "x")
        assert not concurrent.futures.wait([waiting, added], 0.4).done
    assert waiting.result() == 1 and added.result() is None


def test_a_save_without_return_is_refused():
    class Forgetful(Items):
        def save(self):
            list(self.items)

    with pytest.raises(shardbus.InvalidArgument, match="returns nothing"):
        shardbus.host("forgetful", persistence="state")(Forgetful)
