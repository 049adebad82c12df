"""What the hooks of an entity with nothing stored do takes effect only with its first write."""

from dataclasses import dataclass

import pytest
import shardbus
from shardbus.testing import Cluster
from waiting import wait_until


@dataclass
class Profile:
    welcomed: bool = False
    ticks: int = 0


@pytest.fixture(name="start", params=[False, True], ids=["kept", "rebuilt"])
def fixture_start(request):
    def start(seen, timer="tick", **options):
        @shardbus.host("user", persistence="state", view=True, shards=1, **options)
        class User:
            state: Profile

            def __init__(self, ctx):
                self.ctx = ctx

            @shardbus.on_activate
            def welcome(self):
                seen.append("activated")
                if not self.state.welcomed:
                    self.state.welcomed = True
                    self.ctx.entity("user", self.ctx.id).tell("tick")
                    self.ctx.set_reminder("reminder", 60, "tick")
                    self.ctx.set_timer("timer", 60, timer)
                    self.ctx.set_timer("refresh", 60, "refresh")

            @shardbus.on_deactivate
            def leave(self, reason):
                self.ctx.set_reminder("farewell", 60, "tick")

            def view(self):
                return self.state

            def tick(self):
                self.state.ticks += 1

            def reject(self):
                raise shardbus.Rejected("unknown_user")

            def forget(self):
                self.ctx.erase()

            @shardbus.read_only
            def refresh(self):
                seen.append("refreshed")

            @shardbus.read_only
            def ticks(self):
                return self.state.ticks

        return Cluster([User], recover=request.param)

    return start


def stored_ticks(cluster):
    cluster.advance(90)
    return {row.id: row.view["ticks"] for row in cluster.client.query("user", timeout=60)}


def test_reads_and_rejected_calls_create_nothing(start):
    with start(seen := [], timer="refresh") as cluster:
        ann = cluster.entity("user", "ann")
        assert ann.ask("ticks", timeout=60) == 0
        with pytest.raises(shardbus.Rejected):
            ann.ask("reject", timeout=60)
        assert stored_ticks(cluster) == {}
        assert "refreshed" in seen
        assert ann.passivate(60)
        assert stored_ticks(cluster) == {}


@pytest.mark.parametrize(("method", "ticks"), [("tick", 4), ("$activate", 3)])
def test_a_write_or_an_activation_after_a_read_commits_the_hook_once(start, method, ticks):
    with start([]) as cluster:
        for each in ("ticks", "ticks", method):
            cluster.entity("user", "ann").ask(each, timeout=60)
        assert stored_ticks(cluster) == {"ann": ticks}


def test_the_tick_of_a_new_entitys_timer_is_a_write(start):
    with start([]) as cluster:
        cluster.entity("user", "ann").ask("ticks", timeout=60)
        cluster.advance(60)
        assert stored_ticks(cluster) == {"ann": 3}


def test_a_singleton_needs_no_write(start):
    with start(seen := [], singletons=["ann"]) as cluster:
        wait_until(lambda: seen)
        assert stored_ticks(cluster) == {"ann": 3}


@pytest.mark.parametrize("remember", [False, True])
def test_a_watcher_does_not_bring_an_erased_entity_back(start, remember):
    with start(seen := [], remember=remember) as cluster:
        ann = cluster.entity("user", "ann")
        ann.ask("tick", timeout=60)
        cluster.settle()
        with ann.watch("ticks") as watch:
            assert watch.next(60) == 2
            ann.ask("forget", timeout=60)
            assert watch.next(60) == 0
            assert stored_ticks(cluster) == {}
            assert "refreshed" in seen
        seen.clear()
        cluster.crash()
        wait_until(lambda: seen or not remember, "it is restarted")
        assert stored_ticks(cluster) == {}
