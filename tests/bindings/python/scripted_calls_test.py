"""Calls against a scripted node, which lacks their feature or dictates the order of events."""

import threading

import pytest
import shardbus
from calls_entities import SEEN, Desk, Limited
from durable_broker import DurableBroker
from fake_broker import FakeBroker, pack
from turn_broker import DONE, EXPIRED, FAILED, TurnBroker
from waiting import wait_until

ABORT = 82


def test_max_concurrency_is_never_ignored():
    with TurnBroker() as node, pytest.raises(shardbus.ConfigMismatch, match="max_concurrency"):
        shardbus.Worker(node.address, [Limited]).start()


def test_a_rejection_is_an_invalid_argument():
    probe = shardbus.host("probe", persistence="state")(type("Probe", (Desk,), {}))
    with DurableBroker() as node, shardbus.Worker(node.address, [probe]) as worker:
        node.activate([0, 0, 1, None, []])
        node.outcome(node.invoke("identify", headers={"$from": ["forged", b"x"]}))
        assert SEEN["p"].pop() is None
        node.invoke("keep")
        assert node.changes(node.invoke("reject_kept")).replies[0][2:] == [26, b"closed"]
        turn = node.invoke("reject", {"how": "raise", "change": True})
        assert node.outcome(turn) == FAILED and node.replies(turn) == [("error", 26)]
        worker.stop(0)


def test_a_dropped_reply_is_counted_and_logged(caplog):
    probe = shardbus.host("probe")(type("Probe", (Desk,), {"wait": shardbus.cancellable(
        lambda self: self.seen.append("runs") or self.ctx.wait_cancelled())}))
    with TurnBroker() as node, shardbus.Worker(node.address, [probe]) as worker:
        turn = node.invoke("wait")
        wait_until(lambda: "runs" in SEEN["p"])
        node.cancel(discard=True)
        assert node.replies(turn) == [] and "a reply was dropped" in caplog.text
        assert worker.link.session.counters["replies_dropped"] == 1


def test_cancelled_asks_leave_the_send_queue():
    with FakeBroker(credit=(0, 0)) as node, shardbus.connect(node.address) as bus:
        asks = [bus.entity("counter", "c").ask_future("get", timeout=None) for _ in range(3)]
        wait_until(lambda: bus.link.session.waiting == 3)
        assert asks[1].cancel() and asks[2].cancel()
        wait_until(lambda: bus.link.session.waiting == 1)
        asks[0].cancel()


def test_an_aborted_turn_that_waits_in_the_worker_never_starts():
    probe = shardbus.host("probe")(type("Probe", (Desk,), {"add": lambda self, _: waits.set()}))
    waits = threading.Event()
    with TurnBroker() as node, shardbus.Worker(node.address, [probe]):
        running, queued = node.invoke("wait"), node.invoke("kept")
        assert waits.wait(30)
        for turn in (queued, running):
            node.send_to_all(pack([ABORT, 0, None, turn]))
        assert (node.outcome(queued), node.replies(queued)) == (EXPIRED, [])
        assert (node.outcome(running), node.replies(running)) == (DONE, [("error", 45)])
