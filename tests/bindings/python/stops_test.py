"""Deactivation hooks cannot keep an entity, a shard or a worker from going on."""

import contextlib
import threading

import pytest
import shardbus
from calls_entities import OPEN, opened
from daemons import PATIENCE
from turn_broker import TurnBroker
from waiting import wait_until

FLAGS = ("--builtin-types", "false", "--handoff-timeout", "1s")


class Base:
    state: list

    def __init__(self, ctx):
        self.ctx = ctx

    def node(self):
        return self.ctx.node


def test_an_entity_serves_again_after_a_hook_that_never_ends(cluster, tmp_path):
    @shardbus.host("thread", 1)
    class OnThread(Base):
        @shardbus.on_deactivate
        def stopping(self):
            OPEN["hooks"].wait()

    @shardbus.host("loop", 1, persistence="state")
    class OnLoop(Base):
        @shardbus.on_deactivate
        async def stopping(self):
            await opened("hooks")

    node = cluster.add("a", *FLAGS, "--store", f"sqlite:{tmp_path}/db")
    worker = cluster.worker(node, [OnThread, OnLoop], threads=1)
    cluster.callback(OPEN["hooks"].set)
    entities = [worker.entity(kind, "e") for kind in ("thread", "loop")]
    for _ in range(2):
        assert [entity.ask("node", timeout=PATIENCE) for entity in entities] == ["a", "a"]
        for entity in entities:
            entity.tell("$passivate")
    worker.stop(0.1)
    assert not worker.link.runs()


@pytest.mark.parametrize("stuck", ["hook", "handler"])
def test_stop_does_not_wait_for_what_the_node_has_discarded(caplog, stuck):
    entered, release = threading.Event(), threading.Event()

    @shardbus.host("probe")
    class Probe(Base):
        def hang(self):
            entered.set()
            release.wait()

        @shardbus.on_deactivate
        def stopping(self):
            self.hang()

    with TurnBroker() as node, contextlib.ExitStack() as cleanup:
        cleanup.callback(release.set)
        with shardbus.Worker(node.address, [Probe]):
            node.outcome(node.invoke("node"))
            node.deactivate(3) if stuck == "hook" else node.invoke("hang")
            assert entered.wait(PATIENCE)
            node.cancel(discard=True)
    assert "the node discarded probe 'p'" in caplog.text
    assert "stops before it has given everything back" not in caplog.text


@pytest.mark.parametrize("hook", ["ask", pytest.param("ask_async", marks=pytest.mark.full)])
def test_a_shard_moves_although_its_hooks_ask_each_other(cluster, hook):
    moved = threading.Event()

    @shardbus.host("pair", 1)
    class Pair(Base):
        @shardbus.on_deactivate
        def stopping(self):
            other = self.ctx.entity("pair", self.ctx.id[::-1])
            with contextlib.suppress(shardbus.ShardbusError):
                return moved.is_set() or getattr(other, hook)("node", timeout=PATIENCE)

    first = cluster.add("a", *FLAGS)
    worker = cluster.worker(first, [Pair])
    pair = [worker.entity("pair", name) for name in ("xy", "yx")]
    assert [one.ask("node", timeout=PATIENCE) for one in pair] == ["a", "a"]
    cluster.worker(cluster.add("b", *FLAGS), [Pair])
    cluster.callback(moved.set)
    wait_until(lambda: cluster.ctl("move", "pair:0", "b").returncode == 0)
    wait_until(lambda: [one.ask("node", timeout=PATIENCE) for one in pair] == ["b", "b"])
