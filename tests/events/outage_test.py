"""The first database is down, which has the list of subscriptions and the history of releases."""

from dataclasses import make_dataclass

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres
from rooms import TIMEOUT
from waiting import wait_until


@shardbus.define("revisions", shards=2)
class Revisions:
    state: list[int]

    @shardbus.subscribes("counter")
    def record(self, item):
        self.state.append(item.revision)

    @shardbus.read_only
    def get(self):
        return self.state


class Site(Cluster):
    """Has its counters in the second database."""

    def __init__(self, server, *flags):
        self.server, self.url = server, server.new_database()
        super().__init__("--store", self.url, "--builtin-persistence=events", *flags)

    def bring_up(self):
        second = self.server.new_database().replace(f":{self.server.password}", "")
        (a,) = self.start("a")
        a.ask("counter", "bob", "add", {"amount": 1})
        a.ctl_json("store", "add", "second", second, "--store", self.url)
        a.ctl_json("store", "move", "counter", "--to", "second", "--store", self.url)
        a.ctl_json("rebalance", "--suspend")
        return a

    def received(self, entity):
        def read():
            reply = a.client.entity("revisions", entity).ask_future("get", timeout=TIMEOUT)
            return not isinstance(reply.exception(), shardbus.StoreUnavailable) and reply

        a = self["a"]
        with shardbus.Worker(a.address, [Revisions]):
            a.ctl_json("subscriptions", "wait", "revisions", "counter", "--timeout", f"{TIMEOUT}s")
            # With nothing to deliver, that can end before the receiver's shard has its lease.
            return wait_until(read, "the receiver's shard is served", TIMEOUT).result()

    def allow_first(self, allowed):
        name = self.url.rpartition("/")[2].partition("?")[0]
        self.server.sql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS {allowed}")
        self.server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                        f"WHERE datname = '{name}' AND NOT {allowed}")

    def move_ann(self, node):
        a = self["a"]
        shard = a.where("counter", "ann")["shard"]
        wait_until(lambda: a.ctl("move", f"counter:{shard}", node).returncode == 0)
        wait_until(lambda: a.where("counter", "ann")["owner"] == node)


@pytest.fixture
def server(monkeypatch):
    with Postgres() as started:
        monkeypatch.setenv("PGPASSWORD", started.password)
        yield started


def test_events_arrive_from_a_node_that_wrote_only_during_the_outage(server):
    with Site(server, *PATIENT) as site:
        site.bring_up()
        assert site.received("bob") == [1]
        b = site.add("b")
        site.wait()
        b.ctl_json("subscriptions")  # so it has read the list
        site.allow_first(False)
        site.move_ann("b")
        assert b.ask("counter", "ann", "add", {"amount": 1}) == 1
        b.kill()
        site.allow_first(True)
        assert site.received("ann") == [1]


def test_a_wait_goes_on_during_the_outage_and_names_it_at_its_timeout(server):
    with Site(server, *PATIENT) as site:
        a = site.bring_up()
        assert site.received("bob") == [1]
        site.allow_first(False)
        done = a.ctl("subscriptions", "wait", "revisions", "counter", "--timeout", "3s")
        assert "has not caught up: store_unavailable" in done.stderr
        site.allow_first(True)


@pytest.mark.full
@pytest.mark.parametrize("subscribes", [False, True])
def test_a_node_that_rejoins_writes_unless_it_has_missed_the_first_subscription(server, subscribes):
    with Site(server) as site:
        a = site.bring_up()
        site.add("b")
        c = site.add("c")
        site.wait()
        c.ctl_json("subscriptions")
        c.pause()
        wait_until(lambda: len(a.admin("members")) == 2, "c is removed")
        if subscribes:
            assert site.received("bob") == [1]
        site.allow_first(False)
        c.resume()
        site.move_ann("c")
        added = a.client.entity("counter", "ann").ask_future("add", {"amount": 1}, timeout=10)
        written = [] if added.exception() else [1]
        assert written or subscribes, added.exception()
        c.kill()
        site.allow_first(True)
        assert site.received("ann") == written


def cart(*fields):
    @shardbus.define("cart", shards=1)
    class Cart:
        state: make_dataclass("Items", [(name, int, 0) for name in ("count", *fields)])

        def add(self):
            self.state.count += 1
            return self.state.count

    return Cart


def fill_cart_in_second_database(site):
    """Returns the first of three nodes, and the only one that hosts the cart."""
    a = site.bring_up()
    site.add("b")
    c = site.add("c")
    site.worker(c, [cart()])
    site.wait(types=["cart"])
    entity = a.client.entity("cart", "")
    assert entity.ask("add", timeout=TIMEOUT) == 1
    a.ctl_json("store", "move", "cart", "--to", "second", "--store", site.url)
    assert entity.ask("add", timeout=TIMEOUT) == 2
    return a, c


@pytest.mark.full
def test_a_sole_host_that_rejoins_serves_although_a_canary_was_never_stored(server):
    with Site(server) as site:
        a, c = fill_cart_in_second_database(site)
        site.allow_first(False)
        with shardbus.Worker(c.address, [cart("coupon")]):
            pass
        c.pause()
        wait_until(lambda: len(a.admin("members")) == 2, "c is removed")
        c.resume()
        site.wait(types=["cart"])
        assert a.client.entity("cart", "").ask("add", timeout=TIMEOUT) == 3


@pytest.mark.full
@pytest.mark.parametrize("upgraded", [False, True])
def test_a_sole_host_that_rejoins_serves_unless_it_has_missed_a_release(server, upgraded):
    def add(timeout=TIMEOUT):
        return a.client.entity("cart", "").ask_future("add", timeout=timeout)

    with Site(server) as site:
        a, c = fill_cart_in_second_database(site)
        c.pause()
        wait_until(lambda: len(a.admin("members")) == 2, "c is removed")
        if upgraded:
            with shardbus.Worker(a.address, [cart("coupon")]):
                assert add().result() == 3
        site.allow_first(False)
        c.resume()
        early = None if upgraded else add()  # it reaches c together with the shard
        site.wait(types=["cart"])
        if upgraded:
            assert isinstance(add(timeout=10).exception(), shardbus.StoreUnavailable)
        else:
            assert (early.result(), add().result()) == (3, 4)
