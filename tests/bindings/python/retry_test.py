"""When a RetryPolicy repeats an ask, and what it reports when it gives up."""

import asyncio
import os

import pytest
import shardbus
from shardbus import HandlerFailed, Overloaded, RetryPolicy, UnknownOutcome
from shardbus.client.id_slots import IdSlot, discard_slots, is_slot_id
from turn_broker import TurnBroker

QUICK = RetryPolicy(backoff=0.001)


@pytest.fixture(name="node")
def fixture_node():
    with TurnBroker() as node:
        yield node


def ask(node, *errors, method="x", **options):
    node.errors = [error.code for error in errors]
    with shardbus.connect(node.address, retry=QUICK) as bus:
        return bus.entity("echo", "e").ask(method, 5, **options)


def operations(node):
    return [headers["op"] for _, _, headers in node.messages]


def test_each_call_has_one_id_for_all_attempts(node):
    assert ask(node, Overloaded, UnknownOutcome) == ask(node) == 5
    assert ask(node, UnknownOutcome, operation="mine") == 5
    first, second, third, other, *given = operations(node)
    assert first == second == third != other and given == ["mine", "mine"]


@pytest.mark.parametrize("timeout", [None, 1e30])
def test_an_ask_without_an_end_does_not_limit_the_life_of_its_id(node, timeout):
    assert ask(node, timeout=timeout) == 5
    assert [list(headers) for _, _, headers in node.messages] == [["op"]]
    assert not is_slot_id(operations(node)[0])


def test_an_id_is_kept_beyond_the_timeout_of_one_attempt(node):
    assert ask(node, UnknownOutcome, timeout=600, retry=RetryPolicy(attempt_timeout=30)) == 5
    first, second = (headers["$keep"] for _, _, headers in node.messages)
    assert 30_000 < first == second <= 600_000


def test_every_attempt_after_an_uncertain_one_is_marked(node):
    ask(node, Overloaded, UnknownOutcome, Overloaded)
    assert [headers.get("$repeat") for _, _, headers in node.messages] == [None, None, True, True]


def test_no_slot_is_used_if_a_node_would_ignore_keep(node):
    ask(node, timeout=50 * 86_400)
    assert not is_slot_id(operations(node)[0])


def test_a_refused_attempt_does_not_end_a_slot(node):
    discard_slots()
    assert ask(node, Overloaded) == ask(node)
    first, _, following = operations(node)
    assert following == first[:16] + b"\0\1"


def test_a_slot_id_of_the_user_is_a_repeat_and_ends_its_slot(node):
    running = IdSlot()
    ask(node, operation=running.id)
    running.release()
    assert node.messages[0][2] == {"op": running.id, "$repeat": True}
    assert IdSlot().id[:16] != running.id[:16]


def test_a_slot_ends_before_its_number_wraps():
    discard_slots()
    ids = []
    for _ in range(65_537):
        slot = IdSlot()
        ids.append(slot.id)
        slot.release()
    assert ids[-2] == ids[0][:16] + b"\xff\xff" and len(set(ids)) == len(ids)


def test_the_pool_is_a_bounded_stack_that_takes_a_slot_back_once():
    slots = [IdSlot() for _ in range(65_537)]
    for slot in slots:
        slot.release()
        slot.release()
    assert all(IdSlot().id[:16] == slot.id[:16] for slot in reversed(slots[1:]))
    assert IdSlot().id[:16] != slots[0].id[:16]


def test_a_forked_child_has_no_slot_of_its_parent():
    idle, running = IdSlot(), IdSlot()
    idle.release()
    if not (child := os.fork()):
        try:
            running.release()
            os._exit(IdSlot().id[:16] in (idle.id[:16], running.id[:16]))
        finally:
            os._exit(2)
    assert os.waitpid(child, 0)[1] == 0


def test_a_permanent_error_is_not_retried(node):
    with pytest.raises(HandlerFailed):
        ask(node, HandlerFailed)


def test_the_timeout_covers_all_attempts(node):
    with pytest.raises((shardbus.Timeout, UnknownOutcome)):
        ask(node, method="never", timeout=0.5, retry=RetryPolicy(attempt_timeout=0.05))
    assert 2 <= len(node.messages) <= 4


def test_a_retry_that_expires_does_not_hide_the_overload(node):
    with pytest.raises(Overloaded):
        ask(node, Overloaded, shardbus.Expired, retry=RetryPolicy(max_attempts=2))
    with pytest.raises(shardbus.Expired):
        ask(node, shardbus.Expired, shardbus.Expired, retry=RetryPolicy(max_attempts=2))


def test_a_later_refusal_does_not_hide_an_uncertain_attempt(node):
    with pytest.raises(UnknownOutcome, match="overloaded"):
        ask(node, UnknownOutcome, Overloaded, retry=RetryPolicy(max_attempts=2))


@pytest.mark.parametrize("lack", [("features", []), ("deduplicates", False)])
def test_without_deduplication_only_certain_failures_are_retried(node, lack):
    setattr(node, *lack)
    with pytest.raises(UnknownOutcome, match="lacks the lifecycle feature"):
        ask(node, Overloaded, UnknownOutcome)
    assert len(node.messages) == 2


def test_closing_ends_an_ask_in_backoff(node):
    node.errors = [Overloaded.code]
    with shardbus.connect(node.address, retry=RetryPolicy(backoff=60, backoff_max=60)) as bus:
        waiting = bus.entity("echo", "e").ask_future("x", timeout=None)
        bus.entity("echo", "e").ask("x")
    assert isinstance(waiting.exception(10), shardbus.Stopped)


def test_a_cancelled_ask_is_not_repeated(node):
    async def main():
        async with await shardbus.connect_async(node.address, retry=QUICK) as bus:
            node.errors = [Overloaded.code] * 1000
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(bus.entity("echo", "e").ask("x"), 0.01)
            with pytest.raises(Overloaded):
                await bus.entity("echo", "e").ask("y", retry=RetryPolicy(max_attempts=4))

    asyncio.run(main())
    assert [method for method, _, _ in node.messages[-4:]] == ["y"] * 4


@pytest.mark.parametrize("advice, seconds", [
    (400, 0.4), (0, 0), (86_400_001, None), (-1, None), (True, None), ("soon", None)])
def test_a_refusal_has_the_time_to_retry(node, advice, seconds):
    node.advice = [advice]
    with pytest.raises(Overloaded) as refusal:
        ask(node, Overloaded, retry=RetryPolicy(max_attempts=1))
    assert refusal.value.retry_after == seconds


def test_a_retry_waits_as_advised(node):
    node.advice = [200]
    assert ask(node, Overloaded, timeout=60) == 5
    assert node.messages[1][1] <= 60_000 - 200


@pytest.mark.parametrize("errors", [[Overloaded], [UnknownOutcome, Overloaded]])
def test_a_call_with_less_time_than_advised_ends_at_once(node, errors):
    node.advice = [7_200_000]
    with pytest.raises(errors[0]):
        ask(node, *errors, timeout=3600)


def test_a_watch_that_waits_as_advised_holds_up_no_other(node):
    with shardbus.connect(node.address) as bus:
        node.errors, node.advice = [Overloaded.code] * 2, [3_600_000]
        with pytest.raises(shardbus.Timeout):
            bus.entity("echo", "patient").watch("x").next(0.3)
        node.wait_until(lambda: len(node.errors) == 1)
        node.advice = []
        with pytest.raises(shardbus.ShardbusError, match="watch"):
            bus.entity("echo", "other").watch("x").next(60)
        assert len(node.messages) == 3
