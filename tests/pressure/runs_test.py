"""Quick calls to one entity travel together, whatever the options of its type."""

import asyncio

import pytest
import shardbus
from invoke_tap import InvokeTap
from jobs import THREADS, Count, Job, Probe, hosting
from sinks import PATIENCE
from waiting import wait_until

CALLS = 1000


class Tally:
    state: Count

    async def run(self, number: int) -> None:
        self.state.count += number == self.state.count  # so it counts only while they are in order

    async def count(self) -> int:
        return self.state.count


class ReadableTally(Tally):
    @shardbus.read_only
    async def count(self) -> int:
        return self.state.count


@pytest.mark.parametrize("base, options", [
    pytest.param(Tally, {}, id="plain"),
    pytest.param(Tally, {"redelivery": shardbus.Redelivery(max_attempts=5)}, id="redelivery"),
    pytest.param(Tally, {"max_concurrency": 1}, id="limit"),
    pytest.param(ReadableTally, {}, id="read_only")])
def test_stored_tells_do_not_take_a_round_trip_each(base, options):
    @shardbus.host("tally", shards=4, persistence="state", **options)
    class Hosted(base):
        state: Count

    with (hosting([Probe]) as (node, _), InvokeTap(node.address, "run") as tap,
          shardbus.Worker(tap.address, [Hosted])):
        node.cluster.wait(types=["tally"])
        node.ask("probe", "sender", "send", {"to": "tally", "count": CALLS, "entities": 1})
        wait_until(lambda: CALLS - 1 in tap.sent(), "the last tell is sent")
        assert node.client.entity("tally", "0").ask("count", timeout=PATIENCE) == CALLS
        assert len(tap.frames) <= CALLS / 4


def test_quick_activations_do_not_make_a_slow_method_look_quick():
    @shardbus.host("job", shards=4, persistence="state")
    class Awaiting(Job):
        state: Count

        @shardbus.on_activate
        async def open(self) -> None:
            await asyncio.sleep(0.01)

    with (hosting([Probe]) as (node, workload), InvokeTap(node.address, "run") as tap,
          shardbus.Worker(tap.address, [Awaiting], threads=THREADS)):
        node.cluster.wait(types=["job"])
        workload.gate.clear()
        node.ask("probe", "sender", "send", {"to": "job", "count": 100, "entities": 100})
        wait_until(lambda: len(workload.started) == THREADS, "every thread has a job")
        node.ask("probe", "sender", "position")
        sent = tap.sent()
        workload.hurry()
        assert len(sent) == THREADS
