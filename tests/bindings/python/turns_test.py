"""The worker's rules in LIFECYCLE.md, including turns that a real node rarely sends."""

import asyncio
import dataclasses
import functools
import threading
import time

import pytest
import shardbus
from fake_broker import CREDIT, GOODBYE, FakeBroker, pack
from turn_broker import DONE, EXPIRED, FAILED, INACTIVE, SKIPPED, TurnBroker

HANDLER_FAILED = ("error", shardbus.HandlerFailed.code)


def wrapped(function):
    return functools.wraps(function)(bare(function))


def bare(function):
    return lambda *arguments, **named: function(*arguments, **named)


@dataclasses.dataclass
class Line:
    amount: int


async def in_task_group(ask):
    async with asyncio.TaskGroup() as group:
        group.create_task(ask)


WAITING = {
    "await": lambda echo: echo.ask_async("x"),
    "task": lambda echo: asyncio.create_task(echo.ask_async("x")),
    "gather": lambda echo: asyncio.gather(asyncio.wait_for(echo.ask_async("x"), 9)),
    "wait": lambda echo: asyncio.wait([asyncio.create_task(echo.ask_async("x"))]),
    "as_completed": lambda echo: next(asyncio.as_completed([echo.ask_async("x")])),
    "thread": lambda echo: asyncio.to_thread(echo.ask, "x"),
    "group": lambda echo: in_task_group(echo.ask_async("x")),
}
DETACHED = {
    "task": WAITING["task"],
    "gather": WAITING["gather"],
    "thread": lambda echo: asyncio.create_task(asyncio.to_thread(echo.ask, "x")),
    "future": lambda echo: echo.ask_future("x"),
    "tell": lambda echo: echo.tell("x"),
}


@shardbus.host("probe", on_failure="restart")
class Probe:
    entered = go = None

    def __init__(self, ctx):
        self.ctx = ctx
        self.echo = ctx.entity("echo", "e")
        self.notes = []
        self.count = 0

    @wrapped
    @shardbus.on_activate
    async def opened(self):
        await self.ctx.sleep(0.001)
        self.notes.append("opened")

    @bare
    @shardbus.on_deactivate
    def closed(self):
        self.notes.append("closed")
        raise OSError("sync hook")

    @shardbus.on_deactivate
    @wrapped
    async def closing(self, reason):
        self.notes.append(reason)
        raise OSError("async hook")

    def save(self):
        return self.notes

    def load(self, state):
        self.notes = list(state)

    def invert(self, value):
        return 1 / value

    @shardbus.batch(limit=3)
    def sizes(self, lines: list[Line]):
        return [len(lines) if line.amount else ValueError("zero") for line in lines]

    @shardbus.batch
    async def returns_first(self, values):
        return values[0]

    async def hang(self):
        self.entered.set()
        await self.ctx.blocking(self.go.wait, 20)

    def quit(self):
        self.ctx.passivate()

    @shardbus.reentrant
    def bump(self):
        before = self.count
        time.sleep(0.0005)  # invites a lost update
        self.count = before + 1
        return self.count

    @shardbus.reentrant
    async def bump_often(self):
        async def three_times():
            for _ in range(3):
                await asyncio.sleep(0.0005)
                self.bump()

        await asyncio.gather(three_times(), three_times())
        await three_times()

    def blocks(self):
        self.echo.ask("x")

    def replies_first(self, reply: shardbus.ReplyPort):
        reply.send()
        self.echo.ask("x")

    async def waits(self, form):
        await WAITING[form](self.echo)

    async def detaches(self, form):
        self.task = DETACHED[form](self.echo)
        await self.hang()

    async def outlived(self):
        self.task = asyncio.create_task(self.echo.ask_async("x"))

    def floods(self):
        for _ in range(1100):
            self.echo.tell("x")


@pytest.fixture(name="node")
def fixture_node():
    Probe.entered, Probe.go = threading.Event(), threading.Event()
    with TurnBroker() as node, shardbus.Worker(node.address, [Probe]):
        yield node
        Probe.go.set()


def hang(node):
    turn = node.invoke("hang")
    assert Probe.entered.wait(10)
    return turn


def test_hooks_surround_the_state_and_their_failures_do_not_lose_it(node, caplog):
    node.activate(["loaded"])
    assert node.replies(node.invoke("closed")) == [("error", shardbus.NoSuchMethod.code)]
    assert node.state(node.deactivate(0)) == ["loaded", "opened", "moved", "closed"]
    assert "OSError: sync hook" in caplog.text and "OSError: async hook" in caplog.text


def test_a_state_that_cannot_be_loaded_leaves_the_answer_to_the_node(node):
    assert node.outcome(node.activate(5)) == INACTIVE
    turn = node.invoke("bump")
    assert (node.outcome(turn), node.replies(turn)) == (INACTIVE, [])


def test_turns_need_not_match_the_marks(node):
    assert node.replies(node.invoke("sizes", {"amount": 1})) == [1]
    assert node.replies(node.invoke("sizes", *[{"amount": 1}] * 5)) == [3, 3, 3, 2, 2]
    turn = node.invoke("invert", 1, 0, 2)
    assert (node.replies(turn), node.outcome(turn)) == ([1, HANDLER_FAILED, 0.5], FAILED)


def test_one_call_of_a_batch_fails_alone(node):
    turn = node.invoke("sizes", {"amount": 0}, {"wrong": 1}, {"amount": 1})
    assert node.replies(turn) == [HANDLER_FAILED, ("error", shardbus.DecodeFailed.code), 2]
    assert node.outcome(turn) == DONE


@pytest.mark.parametrize("result, reply", [(None, None), ([1], HANDLER_FAILED),
                                           ("ab", HANDLER_FAILED)])
def test_a_batch_returns_one_reply_each_or_none(node, result, reply):
    assert node.replies(node.invoke("returns_first", result, 0)) == [reply] * 2


@pytest.mark.parametrize("cause, outcome", [(("quit",), DONE), (("invert", 0), FAILED)])
def test_passivation_and_failure_skip_the_queue(node, cause, outcome):
    turns = [hang(node), node.invoke(*cause), node.invoke("bump"), node.invoke("bump")]
    Probe.go.set()
    assert [node.outcome(turn) for turn in turns] == [DONE, outcome, SKIPPED, SKIPPED]
    assert outcome == DONE or list(node.reports) == turns
    assert node.state(node.deactivate(3)) is None


@pytest.mark.parametrize("discard", [False, True])
def test_cancel_skips_without_waiting_for_the_running_turn(node, discard):
    running, queued = hang(node), node.invoke("bump")
    node.cancel(discard)
    assert node.outcome(queued) == SKIPPED
    Probe.go.set()
    assert node.replies(running) == ([] if discard else [None])


def test_a_concurrent_turn_overtakes_and_an_expired_one_does_not_start(node):
    hang(node)
    late = node.invoke("bump", left=1)
    assert node.outcome(node.invoke("bump_often", concurrent=True)) == DONE
    Probe.go.set()
    assert (node.outcome(late), node.replies(late)) == (EXPIRED, [])


def test_concurrent_turns_never_run_in_parallel(node):
    for method in ["bump_often", "bump", "bump"] * 10:
        node.invoke(method, concurrent=True)
    assert node.replies(node.invoke("bump")) == [111]


def test_reports_need_no_credit(node):
    node.grants = False
    assert node.outcome(node.invoke("floods")) == DONE
    node.send_to_all(pack([CREDIT, 0, None, 2000, 1 << 30]))


def sent_by(node, *call, chain=(["up", b"u", 9],)):
    turn = node.invoke(*call, left=3000, headers={"$chain": chain})
    node.wait_until(lambda: node.messages)
    return (["probe", b"p", turn], *node.messages[0][1:])


@pytest.mark.parametrize("call", [("blocks",), *(("waits", form) for form in WAITING)], ids=str)
def test_an_awaited_ask_carries_the_chain_and_the_deadline(node, call):
    link, left, headers = sent_by(node, *call)
    assert headers == {"$act": 7, "$chain": [["up", b"u", 9], link]} and 0 < left <= 3000


@pytest.mark.parametrize("call", [("outlived",), *(("detaches", way) for way in DETACHED)], ids=str)
def test_other_messages_carry_neither(node, call):
    _, left, headers = sent_by(node, *call)
    assert "$chain" not in headers and not 0 < left <= 3000


def test_a_caller_that_has_its_reply_leaves_the_chain(node):
    link, left, headers = sent_by(node, "replies_first")
    assert headers["$chain"] == [link] and left > 3000


def test_a_long_chain_loses_its_oldest_links(node):
    chain = [["up", bytes(200), turn] for turn in range(12)]
    link, _, headers = sent_by(node, "blocks", chain=chain)
    assert headers["$chain"] == [*chain[3:], link]


def test_a_type_that_needs_the_feature_refuses_an_old_node():
    with FakeBroker() as old:
        with pytest.raises(shardbus.ConfigMismatch, match=r"probe \(on_failure.*upgrade"):
            shardbus.Worker(old.address, [Probe]).start()
        old.wait_until(lambda: old.seen[GOODBYE])


def test_an_old_node_runs_hooks_but_no_timers():
    @shardbus.host("plain", shards=1)
    class Plain:
        __init__, opened, closing, save = Probe.__init__, Probe.opened, Probe.closing, Probe.save

        def later(self):
            self.ctx.set_timer("t", 1, "later")

    with FakeBroker() as old:
        with shardbus.Worker(old.address, [Plain]) as worker:
            with pytest.raises(shardbus.HandlerFailed, match="cannot set a timer.*upgrade"):
                worker.entity("plain", "p").ask("later")
        assert old.released["plain", 0] == {b"p": shardbus.wire.pack(["opened", "moved"])}


@pytest.mark.parametrize("option", [
    {"idle_timeout": -1}, {"idle_timeout": float("nan")}, {"max_active": 1.5}, {"eviction": "lfu"},
    {"on_failure": "stop"}, {"restart_backoff": 11}, {"mailbox_messages": 0}, {"singletons": "a"},
    {"operation_window": 0}, {"partitioner": len}, {"rebalance": False}, {"placement": "x"}])
def test_a_bad_option_is_named(option):
    with pytest.raises(shardbus.InvalidArgument, match=next(iter(option))):
        shardbus.host("t", **option)


def test_contradictory_marks_are_refused():
    for mark in (shardbus.reentrant, shardbus.on_activate):
        with pytest.raises(shardbus.InvalidArgument, match="remove one"):
            mark(shardbus.read_only(lambda self: None))
