"""A stop waits for the replies that callers await, and counts exactly those that it cuts."""

import asyncio
import contextlib
import re
import socket
import subprocess
import threading
from concurrent.futures import Future, ThreadPoolExecutor, wait

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from waiting import wait_until

PATIENCE = 120
IDS = "xyz"
FULL = pytest.mark.full


class Site(Cluster):
    """The node `a` and its worker have all entities. Callers use `b` if there is one."""

    def __init__(self, names, deadline, persistence="state"):
        super().__init__("--builtin-types=false", "--ping-interval=15s", *PATIENT,
                         f"--leave-timeout={deadline}s")
        self.names, self.ports, self.gateway = names, [], ("127.0.0.1", free_port())
        self.entered, self.gate = threading.Semaphore(0), Future()
        site = self

        @shardbus.host("desk", shards=1, persistence=persistence)
        class Desk:
            state: int

            def __init__(self, ctx):
                self.ctx, self.state = ctx, 0

            async def keep(self, reply: shardbus.ReplyPort):
                site.ports.append(reply)
                site.entered.release()

            async def hold(self):
                site.entered.release()
                await asyncio.shield(asyncio.wrap_future(site.gate))

            async def relay(self, hops: int):
                await asyncio.sleep(1)
                if hops:
                    self.ctx.entity("desk", str(hops)).tell("relay", {"hops": hops - 1})
                else:
                    await site.desk("other").ask_async("get", timeout=PATIENCE)
                    site.entered.release()

            @shardbus.read_only(coalesce=True)
            async def look(self):
                site.entered.release()
                await asyncio.Event().wait()

            @shardbus.read_only
            async def get(self):
                return self.state

        self.classes = [Desk]

    def bring_up(self, store):
        a = self.add("a", store, f"--gateway-listen=127.0.0.1:{self.gateway[1]}",
                     f"--gateway-call-timeout={PATIENCE}s")
        self.host = self.worker(a, self.classes)
        self.callback(self.host.stop, 0.1)
        self.wait(types=["desk"])
        if "b" in self.names:
            self.worker(self.add("b", store), self.classes)
            self.wait(types=["desk"])
        assert a.owners("desk") == ["a"]
        self.caller = shardbus.connect(self[self.names[-1]].address, timeout=PATIENCE)
        self.enter_context(self.caller)

    def desk(self, name):
        return self.caller.entity("desk", name)

    def await_handlers(self, count):
        assert all(self.entered.acquire(timeout=PATIENCE) for _ in range(count))

    def ask_each(self, method):
        asks = [self.desk(name).ask_future(method, timeout=PATIENCE) for name in IDS]
        self.await_handlers(len(IDS))
        if method == "keep":  # the node learns of a kept port when the handler ends
            for name in IDS:
                self.desk(name).ask("get", timeout=PATIENCE)
        return asks

    def begin_stop(self):
        self["a"].daemon.terminate()
        self["a"].daemon.wait_for_log("daemon.signal")

    def outcome(self):
        """Returns the exit code of `a`, and the number of asks that it reports."""
        code = self["a"].wait_ended(PATIENCE)
        counts = re.findall(r"(\d+) of the accepted asks went unanswered", self["a"].log())
        return code, sum(map(int, counts))


@pytest.fixture
def start(tmp_path):
    with contextlib.ExitStack() as stack:
        def start_site(names, deadline, **options):
            url = stack.enter_context(Postgres()).url if "b" in names else f"sqlite:{tmp_path}/db"
            site = stack.enter_context(Site(names, deadline, **options))
            site.bring_up(f"--store={url}")
            return site

        yield start_site


@pytest.mark.parametrize(("names", "method"), [
    ("a", "hold"), ("ab", "hold"),
    pytest.param("a", "keep", marks=FULL), pytest.param("ab", "keep", marks=FULL)])
def test_a_broker_counts_the_asks_that_its_deadline_cuts(start, names, method):
    site = start(names, 6)
    asks = site.ask_each(method)
    site.begin_stop()
    assert site.outcome() == (6, len(IDS))
    assert all(isinstance(ask.exception(), shardbus.UnknownOutcome) for ask in asks)


@FULL
def test_each_caller_of_a_shared_read_counts(start):
    site = start("a", 6)
    site.desk("x").tell("hold")
    for _ in range(3):
        site.desk("x").ask_future("look", timeout=PATIENCE)
    site.desk("y").ask("get", timeout=PATIENCE)  # so the reads are queued
    site.gate.set_result(None)
    site.await_handlers(2)
    site.begin_stop()
    assert site.outcome() == (6, 3)


@FULL
def test_so_does_a_get_that_is_still_queued(start):
    site = start("a", 8)
    site.desk("x").enqueue("hold", timeout=PATIENCE)
    site.await_handlers(1)
    before = site["a"].counter("pending_asks")
    with socket.create_connection(site.gateway, PATIENCE) as connection:
        connection.sendall(b"GET /v1/desk/x/get HTTP/1.1\r\nHost: localhost\r\n\r\n")
        wait_until(lambda: site["a"].counter("pending_asks") > before, "the GET is queued")
        site.begin_stop()
        assert site.outcome() == (6, 1)


@FULL
def test_the_read_of_a_watch_and_a_caller_that_has_gone_do_not(start):
    site = start("a", 8)
    site.ask_each("hold")
    site.caller.close()
    with ThreadPoolExecutor() as threads, site["a"].client.entity("desk", "w").watch("look") as one:
        threads.submit(next, one)
        site.await_handlers(1)
        site.begin_stop()
        assert site.outcome() == (0, 0)


@pytest.mark.parametrize("persistence", ["state", pytest.param("none", marks=FULL)])
@pytest.mark.parametrize("names", ["a", "ab"])
def test_a_broker_waits_for_kept_reply_ports(start, names, persistence):
    site = start(names, 60, persistence=persistence)
    asks = site.ask_each("keep")
    site.begin_stop()
    with pytest.raises(subprocess.TimeoutExpired):
        site["a"].daemon.wait(2)
    for port in site.ports:
        port.send(1)
    assert [ask.result() for ask in asks] == [1] * len(IDS)
    assert site.outcome() == (0, 0)


@pytest.mark.parametrize("persistence", ["state", pytest.param("none", marks=FULL)])
@pytest.mark.parametrize("names", ["a", "ab"])
def test_so_does_a_worker(start, names, persistence):
    site = start(names, 60, persistence=persistence)
    asks = site.ask_each("keep")
    with ThreadPoolExecutor() as threads:
        stopping = threads.submit(site.host.stop, PATIENCE)
        assert not wait([stopping], 2).done
        if "b" in names:  # its entities take other calls meanwhile
            assert site.desk("x").ask("get", timeout=PATIENCE) == 0
        for port in site.ports:
            port.send(1)
        assert [ask.result() for ask in asks] == [1] * len(IDS)
        assert not stopping.result().cut_work


def test_a_worker_counts_the_kept_ports_that_its_deadline_cuts(start):
    site = start("a", 60)
    site.ask_each("keep")
    report = site.host.stop(8)
    assert (report.unanswered_asks, report.cut_work) == (len(IDS), True)


@FULL
@pytest.mark.parametrize("stops", ["broker", "worker"])
def test_a_durable_reply_that_comes_after_the_move_counts(start, stops):
    site = start("ab", 20)
    asks = site.ask_each("keep")
    with ThreadPoolExecutor() as threads:
        stopping = threads.submit(site.host.stop, 20) if stops == "worker" else site.begin_stop()
        wait_until(lambda: site["b"].owners("desk") == ["b"], "the shard has moved", PATIENCE)
        for port in site.ports:
            port.send(1)
        assert all(isinstance(ask.exception(), shardbus.UnknownOutcome) for ask in asks)
        assert (stopping.result().unanswered_asks if stopping else site.outcome()[1]) == len(IDS)


@FULL
def test_a_chain_of_tells_keeps_its_client_beyond_half_of_the_deadline(start):
    site = start("a", 20, persistence="none")
    site.desk("x").tell("relay", {"hops": 11})
    site.caller.flush(PATIENCE)
    site.begin_stop()
    assert site.outcome() == (0, 0)
    site.await_handlers(1)
