"""A node stops with tells for a durable type that has no worker, and keeps them as dead letters."""

import json
import threading
from dataclasses import dataclass, field

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres
from waiting import wait_until

PATIENCE = 120
IDS = [f"d{number}" for number in range(8)]


@dataclass
class Lines:
    counts: dict[str, int] = field(default_factory=dict)


@shardbus.define("diary", shards=4)
class Diary:
    state: Lines

    def write(self, sender: str, number: int):
        assert number == self.state.counts.get(sender, 0), "lost, repeated or out of order"
        self.state.counts[sender] = number + 1

    def counts(self):
        return self.state.counts


class Site(Cluster):
    def __init__(self, url, *flags, deadline=600):
        super().__init__("--builtin-types=false", *PATIENT, f"--leave-timeout={deadline}s",
                         "--store", url, *flags)
        self.sent = {}

    def host_briefly(self, node):
        with shardbus.Worker(node.address, [Diary]):
            self.wait(types=["diary"])
            node.ask("diary", "first", "write", {"sender": "", "number": 0})
        wait_until(lambda: not any(any(one.owners("diary")) for one in self), "no owners")

    def send(self, node, count=50):
        first = self.sent.get(node.name, 0)
        for number in range(first, first + count):
            for entity in IDS:
                node.client.entity("diary", entity).tell(
                    "write", {"sender": node.name, "number": number})
        node.client.flush(PATIENCE)
        self.sent[node.name] = first + count

    def stop_all(self):
        for node in self:
            node.daemon.terminate()
        return [node.wait_ended(PATIENCE) for node in self]


def assert_redelivered(url, sent):
    with Site(url) as site:
        (node,) = site.start("next")
        site.worker(node, [Diary])
        site.wait(types=["diary"])
        done = node.ctl("--json", "dead-letters", "--type", "diary", "--redeliver-all", timeout=900)
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout)["redelivered"] == len(IDS) * sum(sent.values())
        assert [node.ask("diary", entity, "counts") for entity in IDS] == [sent] * len(IDS)


@pytest.fixture
def url(tmp_path):
    return f"sqlite:{tmp_path}/db"


@pytest.mark.parametrize("count", [600, pytest.param(6000, marks=pytest.mark.full)])
def test_a_lone_node_keeps_them_without_waiting_for_its_deadline(url, count):
    with Site(url) as site:
        (a,) = site.start("a")
        site.host_briefly(a)
        site.send(a, count)
        assert site.stop_all() == [6]
        assert f"{count * len(IDS)} of the accepted tells had no worker" in a.log()
        assert "went unhandled" not in a.log()
    assert_redelivered(url, site.sent)


def test_so_does_a_node_that_knows_the_type_only_from_its_store(url):
    with Site(url) as site:
        site.host_briefly(*site.start("a"))
        assert site.stop_all() == [0]
    with Site(url) as site:
        site.send(*site.start("a"))
        assert site.stop_all() == [6]
    assert_redelivered(url, site.sent)


def test_so_do_all_nodes_of_a_cluster_with_a_proxy():
    with Postgres() as server:
        with Site(server.url) as site:
            a, _ = site.start("a", "b")
            site.add("c", "--proxy=true")
            site.host_briefly(a)
            for node in site:
                site.send(node)
            assert site.stop_all() == [6, 6, 6]
        assert_redelivered(server.url, site.sent)


def test_a_node_whose_peers_get_no_worker_keeps_them_before_its_deadline():
    with Postgres() as server:
        with Site(server.url, deadline=8) as site:
            a, b = site.start("a", "b")
            site.host_briefly(a)
            site.send(a)
            assert (a.stop(), b.stop()) == (6, 0)
        assert_redelivered(server.url, site.sent)


@pytest.mark.parametrize("names", ["a", "ab"])
def test_those_in_mailboxes_are_kept_in_order(names):
    ended = threading.Event()

    @shardbus.define("diary", shards=4)
    class Stuck(Diary):
        state: Lines

        @shardbus.on_activate
        def start(self):
            ended.wait(PATIENCE)

    with Postgres() as server:
        with Site(server.url, deadline=8) as site:
            a, *_ = site.start(*names)
            worker = site.worker(a, [Stuck])
            site.callback(ended.set)
            site.wait(types=["diary"])
            for node in site:
                site.send(node)
            worker.stop(0.1)
            for node in site:
                site.send(node)
            assert site.stop_all()[0] == 6
        assert_redelivered(server.url, site.sent)


@pytest.mark.parametrize("names", ["a", "ab"])
def test_interrupted_tells_stay_ahead_of_the_later_ones(names):
    started, ended = threading.Event(), threading.Event()

    @shardbus.define("diary", shards=4)
    class Stuck(Diary):
        state: Lines

        def write(self, sender: str, number: int):
            started.set()
            ended.wait(PATIENCE)

    with Postgres() as server:
        with Site(server.url, deadline=8) as site:
            a, *_ = site.start(*names)
            worker = site.worker(a, [Stuck])
            site.callback(ended.set)
            site.wait(types=["diary"])
            site.send(a)
            assert started.wait(PATIENCE)
            worker.stop(0.1)
            site.send(a)
            assert site.stop_all()[0] == 6
        assert_redelivered(server.url, site.sent)


@pytest.mark.parametrize("sender_is_first", [True, False])
def test_a_letter_and_its_senders_repeat_are_one_operation(url, sender_is_first):
    def tell(node):
        node.client.entity("diary", "d").tell("write", {"sender": "s", "number": 0}, operation="x")
        node.client.flush(PATIENCE)

    def redeliver(node):
        assert node.ctl_json("dead-letters", "--type", "diary", "--redeliver-all")["failed"] == 0

    with Site(url) as site:
        (a,) = site.start("a")
        site.host_briefly(a)
        tell(a)
        assert site.stop_all() == [6]
    with Site(url) as site:
        (a,) = site.start("a")
        site.worker(a, [Diary])
        site.wait(types=["diary"])
        for send in (tell, redeliver) if sender_is_first else (redeliver, tell):
            send(a)
            assert a.ask("diary", "d", "counts") == {"s": 1}
        assert (a.counter("operations_repeated"), a.counter("tells_dropped")) == (1, 0)


def test_so_are_those_of_a_last_hook(url):
    @shardbus.host("session", shards=1)
    class Session:
        def __init__(self, ctx):
            self.ctx = ctx

        def open(self):
            pass

        @shardbus.on_deactivate
        def close(self, reason):
            for entity in IDS:
                self.ctx.entity("diary", entity).tell("write", {"sender": "hook", "number": 0})

    with Site(url) as site:
        (a,) = site.start("a")
        site.host_briefly(a)
        site.worker(a, [Session])
        a.ask("session", "", "open")
        assert site.stop_all() == [6]
    assert_redelivered(url, {"hook": 1})


@pytest.mark.parametrize("returns", [True, False])
def test_they_wait_for_the_database_and_are_counted_if_it_stays_down(returns):
    with Postgres() as server:
        with Site(server.url, deadline=600 if returns else 3) as site:
            (a,) = site.start("a")
            site.host_briefly(a)
            site.send(a)
            server.stop()
            a.daemon.terminate()
            if returns:
                a.daemon.wait_for_log("delivery.letters_delayed")
                server.start()
            assert a.wait_ended(PATIENCE) == 6
            assert ("400 of the accepted messages went unhandled" in a.log()) != returns
            assert ("are dead letters" in a.log()) == returns
        if returns:
            assert_redelivered(server.url, site.sent)
