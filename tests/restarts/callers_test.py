"""The last host of a type stops while the hosts of other types stay and are busy."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster
from waiting import wait_until

PATIENCE = 60
NEVER = 3600  # a stop that waits for this deadline fails the test


def stage(site, name):
    @shardbus.host(name, shards=1)
    class Stage:
        def __init__(self, ctx):
            self.ctx = ctx

        def take(self, path: list[str], pause: float = 0, how: str = "tell"):
            site.hurry.wait(pause or (site.pause if path else 0))
            site.seen.append(name)
            if path:
                getattr(self.ctx.entity(path[0], ""), how)("take", {"path": path[1:]})

        @shardbus.on_activate
        def open(self):
            site.opened.append(name)

        @shardbus.on_deactivate
        def close(self, reason):
            site.closed.append(name)
            if site.closed == ["stock"]:
                site.first_hook(self.ctx)

    return Stage


class Shop(Cluster):
    """Node b has the only `stock`, which `cart` has called through `order`."""

    def __init__(self):
        super().__init__("--builtin-types=false", f"--leave-timeout={NEVER}s", *PATIENT)
        self.seen, self.opened, self.closed, self.hurry = [], [], [], threading.Event()
        self.first_hook, self.pause = lambda ctx: None, 0

    def bring_up(self):
        self.pool = pool = self.enter_context(ThreadPoolExecutor())
        a, b = self.start("a", "b")
        self.worker(a, [stage(self, name) for name in ("cart", "order", "mail")])
        self.stock = self.worker(b, [stage(self, "stock")])
        self.stop_stock = lambda: pool.submit(self.stock.stop, NEVER).result(PATIENCE)
        self.callback(self.hurry.set)
        self.wait(types=["cart", "order", "mail", "stock"])
        self.send("cart", "order", "stock")
        wait_until(lambda: "stock" in self.seen)
        self.seen.clear()

    def send(self, first, *path, count=1, **options):
        client = self["a"].client
        for _ in range(count):
            client.entity(first, "").tell("take", {"path": path, **options})
        client.flush(PATIENCE)


@pytest.fixture
def site():
    with Shop() as shop:
        shop.bring_up()
        yield shop


def test_it_waits_for_the_callers_of_its_callers_although_its_type_has_moved(site):
    successor = site.worker(site["a"], [stage(site, "stock")])
    site.stop_stock()
    site.send("cart", "order", "stock", count=3, pause=0.5)
    assert not successor.stop(PATIENCE).cut_work
    assert site.seen.count("stock") == 3


@pytest.mark.parametrize("stops", ["worker", pytest.param("node", marks=pytest.mark.full)])
@pytest.mark.parametrize("steps, pause", [(40, 0.1), pytest.param(0, 8, marks=pytest.mark.full)])
def test_it_waits_for_a_long_chain_or_handler_among_its_callers(site, stops, steps, pause):
    site.pause = pause if stops == "worker" else 2 * pause
    site.send("order", *["order"] * steps, "stock")
    assert site["b"].stop() == 0 if stops == "node" else not site.stop_stock().cut_work
    assert site.seen[-1:] == ["stock"]


def test_it_answers_clients_while_it_waits_for_such_a_chain(site):
    site.pause = 0.1
    site.send("order", *["order"] * 20, "stock", *["order"] * 500, "stock")
    stopped = site.pool.submit(site.stock.stop, NEVER)
    wait_until(lambda: len(site.seen) > 30)
    site["a"].client.entity("stock", "").ask("take", {"path": []}, timeout=20)
    site.hurry.set()
    assert not stopped.result(PATIENCE).cut_work and site.seen.count("stock") == 3


def test_it_does_not_wait_for_a_type_that_never_called_it(site):
    site.send("mail", count=1000, pause=1)
    assert not site.stop_stock().cut_work


@pytest.mark.parametrize("path, how", [(["order", "stock"], "ask"), (["cart", "order"], "tell")])
def test_steady_calls_from_a_host_that_stays_do_not_hold_it(site, path, how):
    def produce():
        sent = 0
        while not site.hurry.is_set():
            if sent < site.seen.count("order") + 10:  # a backlog that grows would prolong the stop
                site.send(*path, how=how, pause=0.02)
                sent += 1
            time.sleep(0.01)

    producer = threading.Thread(target=produce)
    producer.start()
    try:
        wait_until(lambda: path[-1] in site.seen)
        assert not site.stop_stock().cut_work
    finally:
        site.hurry.set()
        producer.join()
    # An ask that follows the hook activates the entity again.
    assert site.closed == ["stock"] * (site.opened.count("stock") if how == "ask" else 1)
    site["a"].kill()  # its worker need not finish the asks that can only fail


@pytest.mark.parametrize("how", ["tell", "ask"])
def test_it_serves_what_its_hook_causes_and_counts_a_tell_that_came_meanwhile(site, how):
    def hook(ctx):
        ctx.entity("order", "").tell("take", {"path": ["stock"], "pause": 0.5, "how": how})
        client.entity("stock", "late").tell("take", {"path": []})
        client.flush(PATIENCE)

    client, site.first_hook = site["b"].client, hook
    assert site.stop_stock().unhandled_tells == 1
    assert site.seen == ["order", "stock"]


def test_its_node_takes_it_back_for_a_tell_at_the_end_of_a_callers_backlog(site):
    site.send("order", count=10, pause=1)  # beyond the coordinator's patience
    site.send("order", "stock")
    assert site["b"].stop() == 0
    assert "stock" in site.seen
