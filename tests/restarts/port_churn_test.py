"""Kept reply ports are answered at once and in every way, while their entities keep moving."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import Cluster
from postgres import Postgres
from steady_load_test import FLAGS

PATIENCE = 60
NEVER = 600  # a test that waits for this fails
WAYS = ("thread", "thread_tell", "callback", "timer", "reminder", "tell")


@shardbus.define("batch", shards=1, port_wait=NEVER)
class Batch:
    state: int

    def __init__(self, ctx):
        self.ctx, self.own = ctx, ctx.entity("batch", ctx.id)

    def _keep(self, reply):
        self.state += 1
        self.reply = reply

    def thread(self, reply: shardbus.ReplyPort):
        self._keep(reply)
        threading.Timer(self.state % 7 / 10_000, reply.send, [self.state]).start()

    def thread_tell(self, reply: shardbus.ReplyPort):
        self._keep(reply)
        threading.Timer(self.state % 7 / 10_000, self.own.tell, ["flush"]).start()

    async def callback(self, reply: shardbus.ReplyPort):
        self._keep(reply)
        asyncio.get_running_loop().call_soon(reply.send, self.state)

    def timer(self, reply: shardbus.ReplyPort):
        self._keep(reply)
        self.ctx.set_timer("flush", 0.001, "flush")

    def reminder(self, reply: shardbus.ReplyPort):
        self._keep(reply)
        self.ctx.set_reminder("flush", 0.001, "flush")

    def tell(self, reply: shardbus.ReplyPort):
        self._keep(reply)
        self.own.tell("flush")

    def flush(self):
        self.reply.send(self.state)


class Churn(Cluster):
    def __init__(self, store):
        super().__init__(*FLAGS, f"--handoff-timeout={NEVER}s", "--store", store)

    def bring_up(self, hosted=Batch):
        self.hosted = [hosted]
        self.hosts = {node.name: self.worker(node, self.hosted) for node in self.start("a", "b")}
        self.wait(types=["batch"])

    def move(self, owner):
        moved = self.ctl("move", "batch:0", "b" if owner == "a" else "a")
        assert moved.returncode == 0, moved.stderr

    def replace_worker(self, owner):
        old, self.hosts[owner] = self.hosts[owner], self.worker(self[owner], self.hosted)
        assert old.stop(PATIENCE).clean

    def restart_worker(self, owner):
        assert self.hosts[owner].stop(PATIENCE).clean
        self.hosts[owner] = self.worker(self[owner], self.hosted)
        self.wait(types=["batch"])


@pytest.mark.parametrize("rounds", [6, pytest.param(60, marks=pytest.mark.full)])
@pytest.mark.parametrize("disturb", [Churn.move, Churn.replace_worker, Churn.restart_worker])
def test_every_ask_gets_its_own_reply(disturb, rounds):
    def call(name):
        entity, count = client.entity("batch", name), 0
        while not done.is_set():
            way, count = WAYS[count % len(WAYS)], count + 1
            ask = entity.ask_future(way, timeout=PATIENCE)
            assert (ask.exception() or ask.result()) == count, way

    done = threading.Event()
    with Postgres() as server, Churn(server.url) as site, ThreadPoolExecutor(16) as pool:
        site.bring_up()
        client = site["b"].client
        callers = [pool.submit(call, str(number)) for number in range(16)]
        try:
            for _ in range(rounds):
                for way in WAYS:
                    client.entity("batch", "probe").ask(way, timeout=PATIENCE)
                disturb(site, site.owners("batch")[0])
        finally:
            done.set()
            for caller in callers:
                caller.result()


@pytest.mark.parametrize("disturb", [Churn.move, Churn.restart_worker])
def test_a_thread_may_answer_while_the_state_of_its_handler_is_saved(disturb):
    @shardbus.host("batch", shards=1, persistence="state", port_wait=NEVER)
    class Slow:
        reply = None

        def keep(self, reply: shardbus.ReplyPort):
            began.set()
            time.sleep(1)  # the move begins meanwhile
            self.reply = reply

        def save(self):
            if self.reply:
                thread, self.reply = threading.Thread(target=self.reply.send, args=[7]), None
                thread.start()
                time.sleep(0.3)
            return 0

        def load(self, state):
            pass

    began = threading.Event()
    with Postgres() as server, Churn(server.url) as site:
        site.bring_up(Slow)
        ask = site["b"].client.entity("batch", "one").ask_future("keep", timeout=PATIENCE)
        assert began.wait(PATIENCE)
        disturb(site, site.owners("batch")[0])
        assert ask.result() == 7
