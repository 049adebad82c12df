"""A broker restarts while its callers never pause."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from waiting import wait_until

PATIENCE = 120
FLAGS = ("--builtin-types=false", "--ping-interval=15s", *PATIENT)


def parcel(own_method="scan", entered=None):
    """Each release has one method that the other lacks."""
    class Parcel:
        state: int

        async def add(self, seconds: float = 0):
            if entered:
                entered.release()
            await asyncio.sleep(seconds)
            self.state += 1
            return self.state

    async def add_too(self):
        return await self.add()

    setattr(Parcel, own_method, add_too)
    return shardbus.define("parcel", shards=4)(Parcel)


def calls_during(restart, call):
    """Returns what `call` has returned for each number."""
    results = [call(0)]
    with ThreadPoolExecutor() as threads:
        restarting = threads.submit(restart)
        while not restarting.done():
            results.append(call(len(results)))
            time.sleep(0.05)
        restarting.result()
    return results


def restart(site, node):
    assert node.stop() == 0
    node.start()
    site.wait(types=["parcel"])


@pytest.mark.parametrize("each", [1, pytest.param(10, marks=pytest.mark.full)])
def test_a_lone_broker_that_is_never_idle_fails_no_call(tmp_path, each):
    with Cluster(*FLAGS, "--leave-timeout=24s", f"--store=sqlite:{tmp_path}/db", fixed=True) as site:
        (a,) = site.start("a")
        site.worker(a, [parcel()])
        site.wait(types=["parcel"])
        client = site.enter_context(shardbus.connect(a.address, timeout=PATIENCE))

        def call(name):
            entity = client.entity("parcel", name)
            slow = entity.ask_future("add", {"seconds": 1}, PATIENCE)
            entity.tell("add")
            return slow, entity.ask_future("add", timeout=PATIENCE)

        call("first")[1].result()
        batches = calls_during(lambda: restart(site, a),
                               lambda number: [call(f"{number}.{one}") for one in range(each)])
        assert {(slow.result(), quick.result())
                for batch in batches for slow, quick in batch} == {(1, 3)}


@pytest.mark.parametrize("names", ["a", "ab"])
def test_a_deadline_that_cuts_the_asks_of_durable_entities_counts_them(names):
    entered = threading.Semaphore(0)
    with Postgres() as server, Cluster(*FLAGS, "--leave-timeout=8s", "--store", server.url) as site:
        a, *others = site.start(*names)
        site.callback(site.worker(a, [parcel(entered=entered)]).stop, 0.1)
        site.wait(types=["parcel"])
        asks = [a.client.entity("parcel", name).ask_future("add", {"seconds": 600}, PATIENCE)
                for name in "xyz"]
        assert all(entered.acquire(timeout=PATIENCE) for _ in asks)
        for node in others:
            site.worker(node, [parcel()])
        a.daemon.terminate()
        assert a.wait_ended(PATIENCE) == 6
        assert all(isinstance(ask.exception(), shardbus.UnknownOutcome) for ask in asks)
        assert " 3 of the accepted asks went unanswered" in a.log()


def asks_in_order(client, method):
    def call(number):
        entity = client.entity("parcel", str(number))
        return [entity.ask_future(one, timeout=PATIENCE) for one in (method, "add")]

    return call


@pytest.mark.parametrize("moving_is_later", [True, False])
def test_calls_wait_for_the_only_worker_of_a_release_while_it_changes_nodes(moving_is_later):
    with (Postgres() as server,
          Cluster(*FLAGS, "--leave-timeout=600s", "--store", server.url, fixed=True) as site):
        a, b = site.add("a"), site.define("b", listen=f"tcp://127.0.0.1:{free_port()}")
        if moving_is_later:
            with shardbus.Worker(a.address, [parcel("weigh")]):
                a.client.entity("parcel", "first").ask("add", timeout=PATIENCE)
        site.enter_context(shardbus.Worker([a.address, b.address], [parcel("scan")]))
        site.wait(types=["parcel"])
        a.client.entity("parcel", "first").ask("add", timeout=PATIENCE)
        site.worker(b.start(), [parcel("weigh")])
        site.wait(types=["parcel"])
        wait_until(lambda: "b" in b.owners("parcel"), "b owns shards")
        calls = calls_during(lambda: restart(site, a), asks_in_order(b.client, "scan"))
        assert {(first.result(), second.result()) for first, second in calls} == {(1, 2)}


@pytest.mark.full
@pytest.mark.parametrize("method", ["scan", "weigh"])
def test_so_do_they_while_the_workers_of_a_lone_broker_return_one_by_one(tmp_path, method):
    with Cluster(*FLAGS, "--leave-timeout=24s", f"--store=sqlite:{tmp_path}/db", fixed=True) as site:
        (a,) = site.start("a")
        for own_method in ("scan", "weigh"):
            site.worker(a, [parcel(own_method)])
            a.client.entity("parcel", "first").ask(own_method, timeout=PATIENCE)
        client = site.enter_context(shardbus.connect(a.address, timeout=PATIENCE))

        def restart_often():
            for _ in range(15):
                restart(site, a)
                wait_until(lambda: len(a.admin("workers")["workers"]) == 2, "both are back")

        calls = calls_during(restart_often, asks_in_order(client, method))
        assert {(first.result(), second.result()) for first, second in calls} == {(1, 2)}


def test_the_workers_spread_out_without_the_only_one_of_a_release():
    with Postgres() as server, Cluster(*FLAGS, "--store", server.url) as site:
        a, b = site.add("a"), site.define("b", listen=f"tcp://127.0.0.1:{free_port()}")
        for method in ("weigh", "weigh", "scan"):  # the latest worker would be the first to go
            site.enter_context(
                shardbus.Worker([a.address, b.address], [parcel(method)], name=method))
        b.start()
        a.daemon.wait_for_log("worker.sent_away")
        assert "worker=weigh reason=another node has fewer workers" in a.log()
