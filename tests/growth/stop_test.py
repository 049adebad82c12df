"""A stop takes time for the entities that have something to do, and not for the idle ones."""

import asyncio
import collections
import time

import pytest
import shardbus
from cluster import PATIENT
from idle_test import add_to_each
from shardbus.worker.activation import Activation


@shardbus.host("plain", persistence="state")
class Plain:
    state: int

    def __init__(self, ctx):
        self.ctx = ctx

    def ask_without_waiting(self):
        self.ctx.entity("plain", "other").ask_future("add")

    def add(self):
        self.state += 1
        return self.state

    async def work(self):
        self.task = asyncio.create_task(asyncio.Event().wait())

    def park(self, reply: shardbus.ReplyPort):
        self.port = reply


@shardbus.host("hooked", persistence="state")
class Hooked(Plain):
    @shardbus.on_deactivate
    def bye(self):
        self.state += 10


@shardbus.host("late", persistence="state")
class Late:
    def __init__(self, ctx):
        self.ctx, self.due = ctx, False

    def tell_after_the_handler(self):
        self.due = True

    def save(self):
        if self.due:
            self.due = False
            self.ctx.entity("plain", "other").tell("add")
        return 0

    def load(self, state):
        pass


TYPES = [Plain, Hooked, Late]


@pytest.mark.parametrize("stops", ["worker", "node"])
def test_only_entities_with_a_hook_or_background_work_are_deactivated(fleet, monkeypatch, stops):
    def note(activation, turn):
        deactivated[activation.context.id] += 1
        return deactivate(activation, turn)

    deactivated, deactivate = collections.Counter(), Activation._stop
    monkeypatch.setattr(Activation, "_stop", note)
    idle = [f"idle{number}" for number in range(200)]
    with fleet(*PATIENT) as cluster:
        first, second = cluster.start("a", "b")
        plain = second.client.entity
        with shardbus.Worker(first.address, TYPES) as leaving:
            assert {plain("plain", name).ask("add", None, 60) for name in idle} == {1}
            assert plain("hooked", "hook").ask("add", None, 60) == 1
            plain("plain", "task").ask("work", None, 60)
            parked = plain("plain", "port").ask_future("park", None, 3600)
            assert plain("plain", "port").ask("add", None, 60) == 1
            plain("plain", "asks").ask("ask_without_waiting", None, 60)
            plain("late", "tells").ask("tell_after_the_handler", None, 60)
            if stops == "worker":
                assert leaving.stop(60) == shardbus.StopReport((), {}, unanswered_asks=1)
            with shardbus.Worker(second.address, TYPES):
                if stops == "node":
                    assert first.stop() == 6
                    assert "1 of the accepted asks went unanswered" in first.log()
                assert isinstance(parked.exception(60), shardbus.NoReply)
                assert deactivated == dict.fromkeys(["hook", "task", "port", "asks", "tells"], 1)
                assert {plain("plain", name).ask("add", None, 60) for name in idle} == {2}
                assert plain("hooked", "hook").ask("add", None, 60) == 12


@pytest.mark.full
def test_a_worker_with_many_idle_entities_is_replaced_cleanly(fleet):
    with fleet(*PATIENT) as cluster:
        (node,) = cluster.start("a")
        worker = cluster.add_worker(node)
        assert set(add_to_each(node, range(300_000))) == {1}
        memory = worker.memory()
        cluster.add_worker(node)
        began = time.monotonic()
        worker.terminate()
        assert set(add_to_each(node, range(1000))) == {2}
        served = time.monotonic() - began
        assert worker.wait(120) == 0
        print(f"{memory / 1e6:.0f} MB; 1,000 asks took {served:.1f} s, "
              f"and the stop {time.monotonic() - began:.1f} s")
