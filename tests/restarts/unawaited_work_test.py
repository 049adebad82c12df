"""The last nodes finish the running handlers for which no caller waits, and start no others."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres

PATIENCE = 120
IDS = [f"d{number}" for number in range(6)]
HANDLER_SECONDS = 0.7  # longer than a stop that does not wait for it
BACKLOG = 1000  # more than a stop could handle within PATIENCE


class Counter:
    state: int

    def __init__(self, ctx):
        self.ctx, self.state = ctx, 0

    @shardbus.read_only
    def count(self):
        return self.state


class Site(Cluster):
    def __init__(self, url, hooks):
        super().__init__("--builtin-types=false", *PATIENT, "--leave-timeout=600s", "--store", url)
        self.begun, self.hooked, self.busy = [], [], threading.Event()
        site = self

        @shardbus.define("feed", shards=2, persistence="events")
        class Feed(Counter):
            def fill(self):
                for number in range(BACKLOG):
                    self.ctx.emit(number)

            def apply(self, event):
                self.state += 1

        class Desk(Counter):
            def work(self):
                site.begun.append(self.ctx.id)
                if len(site.begun) > len(IDS) and set(site.begun) == set(IDS):
                    site.busy.set()
                time.sleep(HANDLER_SECONDS)
                self.state += 1

            @shardbus.subscribes("feed")
            def record(self, item):
                self.work()

            def remind(self):
                self.ctx.set_reminder("again", 0.01, "reminded")

            def reminded(self):
                self.work()
                self.remind()

            def tick(self):
                self.ctx.set_timer("again", 0.01, "ticked")

            def ticked(self):
                self.work()
                self.tick()

        if hooks:
            Desk.close = shardbus.on_deactivate(lambda self, _: site.hooked.append(self.ctx.id))
        self.classes = [Feed, shardbus.define("desk", shards=4)(Desk)]

    def give_work(self, node, kind):
        for entity in IDS:
            if kind == "events":
                node.ask("feed", entity, "fill")
            else:
                node.ask("desk", entity, "remind" if kind == "reminders" else "tick")
        assert self.busy.wait(PATIENCE)


@pytest.fixture(name="url")
def fixture_url(names, tmp_path):
    if names == "a":
        yield f"sqlite:{tmp_path}/db"
    else:
        with Postgres() as server:
            yield server.url


def committed(url):
    with Cluster("--builtin-types=false", *PATIENT, "--store", url) as site:
        (node,) = site.start("next")
        site.worker(node, [shardbus.define("desk", shards=4)(type("Desk", (Counter,), {}))])
        return {entity: node.ask("desk", entity, "count") for entity in IDS}


@pytest.mark.parametrize("kind", ["events", "reminders", "timers"])
@pytest.mark.parametrize(("names", "hooks", "workers_stop"), [
    ("a", False, True), ("a", True, False), ("ab", False, False), ("ab", True, True)])
def test_each_handler_that_began_is_committed(url, kind, names, hooks, workers_stop):
    with Site(url, hooks) as site:
        nodes = site.start(*names)
        workers = [site.worker(node, site.classes) for node in nodes]
        site.wait(types=["feed", "desk"])
        site.give_work(nodes[0], kind)
        site.hooked.clear()
        for node in nodes:
            node.daemon.terminate()
        if workers_stop:
            with ThreadPoolExecutor() as pool:
                reports = list(pool.map(lambda one: one.stop(600), workers))
            assert all(report.clean for report in reports), reports
        assert [node.wait_ended(PATIENCE) for node in nodes] == [0] * len(nodes)
        assert all("entity.forced_stop" not in node.log() for node in nodes)
    assert committed(url) == {entity: site.begun.count(entity) for entity in IDS}
    assert set(site.hooked) == (set(IDS) if hooks else set())


def test_a_stuck_handler_of_a_timer_does_not_make_the_stop_miss_its_deadline(tmp_path):
    begun, released = threading.Event(), threading.Event()

    @shardbus.define("desk", shards=4)
    class Desk(Counter):
        def tick(self):
            self.state += 1
            self.ctx.set_timer("once", 0.01, "ticked")

        def ticked(self):
            begun.set()
            released.wait(PATIENCE)
            self.state += 1

    url = f"sqlite:{tmp_path}/db"
    with Cluster("--builtin-types=false", *PATIENT, "--leave-timeout=8s", "--store", url) as site:
        (node,) = site.start("a")
        site.worker(node, [Desk])
        site.callback(released.set)
        node.ask("desk", IDS[0], "tick")
        assert begun.wait(PATIENCE)
        assert node.stop() == 0
        assert "membership.left_unheard" not in node.log()
    assert committed(url)[IDS[0]] == 1
