"""A broker restarts while its callers never pause."""

import asyncio
import time
from concurrent.futures import Future, ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from waiting import wait_until

PATIENCE = 120
FLAGS = ("--builtin-types=false", "--ping-interval=15s", *PATIENT)


def parcel(own_method="scan"):
    """Each release has one method that the other lacks."""
    class Parcel:
        state: int

        async def add(self, seconds: float = 0):
            await asyncio.sleep(seconds)
            self.state += 1
            return self.state

    async def add_too(self):
        return await self.add()

    setattr(Parcel, own_method, add_too)
    return shardbus.define("parcel", shards=4)(Parcel)


@shardbus.define("courier", shards=4)
class Courier:
    state: int

    def __init__(self, ctx):
        self.ctx = ctx

    async def collect(self):
        await asyncio.sleep(1)
        return await self.ctx.entity("parcel", self.ctx.id).ask_async("scan", timeout=PATIENCE)

    async def promise(self, reply: shardbus.ReplyPort):
        asyncio.get_running_loop().call_later(1, reply.send, 1)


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


def lone_broker(folder):
    return Cluster(*FLAGS, "--leave-timeout=24s", f"--store=sqlite:{folder}/db", fixed=True)


def restart(site, node):
    node.daemon.terminate()
    assert node.wait_ended(PATIENCE) == 0
    node.start()
    site.wait(types=["parcel"])


@pytest.mark.parametrize("each", [1, pytest.param(10, marks=pytest.mark.full)])
def test_a_lone_broker_that_is_never_idle_fails_no_call(tmp_path, each):
    with lone_broker(tmp_path) as site:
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


def asks_courier(client, method):
    return lambda name: client.entity("courier", str(name)).ask_future(method, timeout=PATIENCE)


def test_handlers_may_ask_the_only_canary_while_its_node_stops():
    with (Postgres() as server,
          Cluster(*FLAGS, "--leave-timeout=60s", "--store", server.url, fixed=True) as site):
        a, b = site.add("a"), site.define("b", listen=f"tcp://127.0.0.1:{free_port()}")
        site.worker(a, [parcel("weigh"), Courier])
        site.enter_context(shardbus.Worker([a.address, b.address], [parcel("scan"), Courier]))
        site.worker(b.start(), [parcel("weigh"), Courier])
        site.wait(types=["parcel", "courier"])
        wait_until(lambda: "b" in b.owners("courier"), "b owns shards")
        call = asks_courier(b.client, "collect")
        asks = calls_during(call("first").result, lambda number: call(f"early {number}"))
        asks += calls_during(lambda: restart(site, a), call)
        assert {ask.result() for ask in asks} == {1}


@pytest.mark.parametrize("stops", ["broker", "worker"])
def test_durable_entities_answer_every_port_that_they_keep(stops):
    with (Postgres() as server,
          Cluster(*FLAGS, "--leave-timeout=60s", "--store", server.url, fixed=True) as site):
        a, b = site.start("a", "b")
        worker, _ = (site.worker(node, [Courier]) for node in site)
        wait_until(lambda: a.owners("courier").count("b") == 2, "the shards are balanced")
        site.wait(types=["courier"])
        call = asks_courier(b.client, "promise")
        asks = calls_during(call("first").result, lambda number: call(f"early {number}"))

        def stop():
            assert a.stop() == 0 if stops == "broker" else worker.stop(60).clean

        asks += calls_during(stop, call)
        assert {ask.result() for ask in asks} == {1}


@pytest.mark.full
@pytest.mark.parametrize("method", ["scan", "weigh"])
def test_so_do_they_while_the_workers_of_a_lone_broker_return_one_by_one(tmp_path, method):
    with lone_broker(tmp_path) as site:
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


@pytest.mark.full
def test_a_canary_that_has_stopped_is_not_awaited_because_another_node_leaves():
    with (Postgres() as server,
          Cluster(*FLAGS, "--leave-timeout=600s", "--store", server.url) as site):
        a, b = site.start("a", "b")
        site.callback(site.worker(a, [parcel("weigh")]).stop, 0.1)
        site.wait(types=["parcel"])
        b.client.entity("parcel", "long").ask_future("add", {"seconds": 600}, 600)
        b.client.entity("parcel", "other").ask("add", timeout=PATIENCE)
        entity = a.client.entity("parcel", "x")
        with shardbus.Worker(a.address, [parcel("scan")]):
            entity.ask("scan", timeout=PATIENCE)
            b.daemon.terminate()
            wait_until(lambda: a.view()["b"][0] != "up", "b leaves")
        absent = entity.ask_future("scan", timeout=PATIENCE)
        assert entity.ask("add", timeout=10) == 2
        assert isinstance(absent.exception(), shardbus.Expired)


def test_new_nodes_get_ready_while_long_handlers_hold_all_shards():
    entered, gate = [], Future()

    @shardbus.host("job", shards=3)
    class Job:
        async def run(self):
            entered.append(self)
            return await asyncio.shield(asyncio.wrap_future(gate))

    with Cluster(*FLAGS) as site:
        a, b, c = site.start("a", "b", "c")
        site.worker(a, [Job])
        site.wait(types=["job"])
        asks = [a.client.entity("job", str(number)).ask_future("run", timeout=10 * PATIENCE)
                for number in range(16)]
        wait_until(lambda: len(entered) == len(asks), "all handlers run")
        for node in (b, c):
            site.worker(node, [Job])
        wait_until(lambda: "move.put_off" in a.log(), "a move is put off")
        wait_until(lambda: all(node.ctl_json("status")["ready"] for node in site), "all are ready")
        assert set(a.owners("job")) == {"a"}
        gate.set_result(1)
        assert {ask.result() for ask in asks} == {1}
