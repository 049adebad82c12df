"""Callers notice no stop that leaves one broker and one worker, wherever that worker is."""

import asyncio
import threading
import time
from concurrent.futures import Future
from dataclasses import dataclass

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from waiting import wait_until

PATIENCE = 60
FULL = pytest.mark.full
IDS = [str(number) for number in range(16)]


@dataclass
class Count:
    count: int = 0


class Site(Cluster):
    """Has the nodes a and b. The worker of a knows both, and is held up in a handler of `busy`."""

    def __init__(self, hook_seconds=0, handoff_seconds=5):
        super().__init__("--builtin-types=false", "--leave-timeout=600s", "--ping-interval=15s",
                         f"--handoff-timeout={handoff_seconds}s", *PATIENT)
        self.entered, self.gate = entered, gate = threading.Event(), Future()

        class Counter:
            state: Count

            async def add(self):
                self.state.count += 1
                return self.state.count

        @shardbus.host("idle", shards=4)
        class Idle(Counter):
            state: Count

        @shardbus.host("busy", shards=4)
        class Busy(Counter):
            state: Count

            async def hold(self):
                entered.set()
                await asyncio.shield(asyncio.wrap_future(gate))
                return await self.add()

            @shardbus.on_deactivate
            async def close(self, reason):
                await asyncio.sleep(hook_seconds)

        self.classes = [Idle, Busy]

    def bring_up(self):
        a, b = self.add("a"), self.define("b", listen=f"tcp://127.0.0.1:{free_port()}")
        self.mobile = self.enter_context(shardbus.Worker([a.address, b.address], self.classes))
        self.callback(lambda: self.gate.done() or self.gate.set_result(None))
        self.wait(types=["idle", "busy"])
        b.start()
        self.wait()
        self.held = b.client.entity("busy", "long").ask_future("hold", timeout=PATIENCE)
        assert self.entered.wait(PATIENCE)
        return a, b

    def add_to_all(self, *types):
        return [self["b"].client.entity(name, one).ask_future("add", timeout=PATIENCE)
                for name in types for one in IDS]

    def release(self):
        self.gate.set_result(None)
        assert self.held.result() == 1
        assert self["b"].client.entity("busy", "long").ask("add", timeout=PATIENCE) == 2


def counts(asks):
    return {ask.result() for ask in asks}


def test_the_only_worker_serves_other_entities_while_its_long_handler_delays_the_stop():
    with Site(handoff_seconds=20) as site:
        a, _ = site.bring_up()
        a.daemon.terminate()
        wait_until(lambda: site["b"].admin("workers")["unhosted"], "the worker is sent away")
        for count in (1, 2, 3):
            assert counts(site.add_to_all("idle", "busy")) == {count}
        site.release()
        assert a.wait_ended(PATIENCE) == 0
        assert counts(site.add_to_all("idle", "busy")) == {4}


@FULL
def test_a_long_handler_does_not_cost_the_workers_other_types_their_states():
    with Site() as site:
        a, _ = site.bring_up()
        assert counts(site.add_to_all("idle")) == {1}
        a.daemon.terminate()
        time.sleep(10)  # beyond the coordinator's patience with a type that nobody hosts
        site.release()
        assert a.wait_ended(PATIENCE) == 0
        assert counts(site.add_to_all("idle")) == {2}


@pytest.mark.parametrize("handler_seconds, handoff", [(1.5, 20), pytest.param(10, 5, marks=FULL)])
def test_a_node_that_loses_its_worker_waits_for_that_of_a_leaving_node(handler_seconds, handoff):
    with Site(handoff_seconds=handoff) as site:
        a, b = site.bring_up()
        with shardbus.Worker(b.address, site.classes) as worker:
            wait_until(lambda: "b" in b.owners("idle"), "b owns shards")
            assert counts(site.add_to_all("idle", "busy")) == {1}
            a.daemon.terminate()
            wait_until(lambda: "a" not in b.owners("idle"), "a has handed off the idle type")
            worker.stop(12)  # as the last host, it awaits the held handler for most of this time
        asks = site.add_to_all("idle", "busy")
        time.sleep(handler_seconds)
        site.release()
        assert counts(asks) == {2}
        assert a.wait_ended(PATIENCE) == 0


@FULL
def test_an_ask_that_waits_in_vain_for_such_a_worker_learns_why():
    with Site() as site:
        a, b = site.bring_up()
        with shardbus.Worker(b.address, site.classes):
            wait_until(lambda: "b" in b.owners("idle"), "b owns shards")
            a.daemon.terminate()
            wait_until(lambda: "a" not in b.owners("idle"), "a has handed off the idle type")
        with pytest.raises(shardbus.NoSuchType) as refusal:
            b.client.entity("idle", "x").ask("add", timeout=5)
        assert refusal.value.cause == "no_worker"


@FULL
@pytest.mark.parametrize("stops", ["broker", "worker"])
def test_a_hook_gets_its_own_time_after_a_long_handler(stops):
    with Site(hook_seconds=3) as site:
        a, b = site.bring_up()
        site.worker(b, site.classes)
        wait_until(lambda: "b" in b.owners("idle"), "b owns shards")
        stop = a.daemon.terminate if stops == "broker" else lambda: site.mobile.stop(PATIENCE)
        stopping = threading.Thread(target=stop)
        stopping.start()
        time.sleep(3.5)  # so that handoff_timeout ends during the hook
        site.release()
        stopping.join()
