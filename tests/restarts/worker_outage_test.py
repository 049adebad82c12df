"""Tells reach the owner of a durable type just after its only worker has stopped."""

import json
import time

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres
from rolling import Brokers, Figures
from waiting import wait_until

PATIENCE = 120
IDS = [f"d{number}" for number in range(8)]


def diary(name="diary", **options):
    @shardbus.define(name, shards=4, **options)
    class Diary:
        state: int

        def write(self, number: int):
            assert number == self.state, "lost, repeated or out of order"
            self.state += 1

        def count(self):
            return self.state

    return Diary


@shardbus.define("idle", shards=4)
class Idle:
    """Gets no tells, so the loss of its owners shows that the coordinator has decided."""

    state: int

    def get(self):
        return self.state


class Outage(Cluster):
    sent = 0

    def begin(self):
        worker = self.worker(self["c"], [diary(), Idle])
        self.wait(types=["diary", "idle"])
        self.send(1)
        assert self.counts() == {1}
        assert worker.stop(PATIENCE).clean
        self.send(20)
        wait_until(lambda: not any(self.owners("idle")), "the idle type has no owners")

    def host_briefly(self, node):
        with shardbus.Worker(node.address, [diary()]):
            self.wait(types=["diary"])
            node.ask("diary", "first", "write", {"number": 0})
        wait_until(lambda: not any(node.owners("diary")), "the type has no owners")

    def send(self, count):
        client = self["b"].client
        for number in range(self.sent, self.sent + count):
            for entity in IDS:
                client.entity("diary", entity).tell("write", {"number": number})
        client.flush(PATIENCE)
        self.sent += count

    def counts(self):
        client = self["b"].client
        return {client.entity("diary", entity).ask("count", timeout=PATIENCE) for entity in IDS}

    def assert_resumes(self, node, **options):
        self.worker(self[node], [diary(**options)])
        self.wait(types=["diary"])
        self.send(20)
        assert self.counts() == {self.sent}
        assert "delivery.dead_letter" not in self.log()


@pytest.fixture
def site():
    with (Postgres() as server,
          Outage("--builtin-types=false", *PATIENT, "--store", server.url) as cluster):
        cluster.start("a", "b", "c")
        yield cluster


@pytest.mark.parametrize(("node", "tells"), [
    ("b", 200), ("c", 200), pytest.param("a", 2000, marks=pytest.mark.full)])
def test_they_wait_in_order_for_a_worker_on_any_node(site, node, tells):
    site.begin()
    site.send(tells)
    site.assert_resumes(node)


def test_the_type_counts_as_unhosted_meanwhile(site):
    site.begin()
    for node in site:
        assert "diary" in node.admin("workers")["unhosted"]
        # Released programs, such as an older `shardbusctl wait`, tell that from the owners.
        (table,) = node.admin("shards", {"type": "diary"})
        assert [row[1] for row in table["shards"]] == [None] * 4
        assert "c" in node.owners("diary")
    assert "nobody hosts" in site.ctl("wait", "--type", "diary", "--timeout", "3s").stderr
    with pytest.raises(shardbus.NoSuchType, match="no worker hosts diary"):
        site.counts()
    site.assert_resumes("a", spread_zones=True)  # no other host objects to a new placement


def test_they_outlast_their_coordinator(site):
    site.begin()
    assert site["a"].stop() == 0
    site.wait_settled()
    with pytest.raises(shardbus.NoSuchType):
        site.counts()
    site.assert_resumes("b")


@pytest.mark.parametrize("has_store", [True, False])
def test_they_wait_at_a_node_that_has_joined_during_the_outage(has_store):
    with Postgres() as server, Outage("--builtin-types=false", *PATIENT) as site:
        site.host_briefly(site.add("a", "--store", server.url))
        site.add("b", f"--store={server.url}" if has_store else "--proxy=true")
        site.wait()
        site.send(20)
        with pytest.raises(shardbus.NoSuchType):  # as long as tells to other types would wait
            site.counts()
        site.assert_resumes("a")


@pytest.mark.parametrize("only_stored", [True, False])
def test_such_a_node_counts_them_at_its_deadline_if_it_has_no_store(only_stored):
    with Postgres() as server, Outage("--builtin-types=false", *PATIENT) as site:
        site.host_briefly(site.add("a", "--store", server.url))
        if only_stored:
            site["a"].restart(kill=False)
        site.add("b", "--proxy=true", "--leave-timeout=5s")
        site.wait()
        site.send(20)
        assert site["b"].stop() == 6
        assert f"{20 * len(IDS)} of the accepted messages went unhandled" in site["b"].log()


class LateTells(Brokers):
    """Each type gets its first tell at another moment after the worker at `c` has stopped.

    Some are therefore on their way while the coordinator takes their shards away.
    """

    NAMES = tuple(f"diary{number}" for number in range(30))

    def send_first(self, stop_owner_at=None):
        for name in "abc":
            self.place(name, 0.15)
        self.start("a", "b", "c")
        worker = self.worker(self["c"], [*map(diary, self.NAMES), Idle])
        self.wait(types=[*self.NAMES, "idle"])
        self.entities = [self["b"].client.entity(name, "d") for name in self.NAMES]
        assert worker.stop(PATIENCE).clean
        for number, entity in enumerate(self.entities):
            if number == stop_owner_at:
                self["c"].daemon.terminate()
            entity.tell("write", {"number": 0})
            time.sleep(0.07)

    def counts_with_worker_at(self, node):
        self.worker(self[node], list(map(diary, self.NAMES)))
        self.wait(2, self.NAMES)
        counts = [entity.ask_future("count", timeout=PATIENCE) for entity in self.entities]
        return [count.result(PATIENCE) for count in counts]


@pytest.fixture
def late(tmp_path):
    with (Postgres() as server,
          LateTells(Figures(), [*PATIENT, "--store", server.url], tmp_path, "") as cluster):
        yield cluster


@pytest.mark.parametrize(("node", "stop_owner_at"), [
    ("a", None), ("a", 16), *(pytest.param(*case, marks=pytest.mark.full)
                              for case in [("c", None), ("a", 0), ("a", 8), ("b", 12), ("a", 20)])])
def test_a_first_tell_keeps_its_place_whenever_it_arrives(late, node, stop_owner_at):
    late.send_first(stop_owner_at)
    if stop_owner_at is None:
        wait_until(lambda: not any(late.owners("idle")), "the idle type has no owners")
    for entity in late.entities:
        entity.tell("write", {"number": 1})
    assert late.counts_with_worker_at(node) == [2] * len(late.NAMES)
    assert stop_owner_at is None or late["c"].wait_ended(PATIENCE) == 0


@pytest.mark.full
def test_an_owner_that_stops_without_a_successor_stores_and_counts_late_tells(late):
    late.send_first(16)
    assert late["c"].wait_ended(PATIENCE) == 6
    missing = late.counts_with_worker_at("a").count(0)
    assert f" {missing} of the accepted tells had no worker" in late["c"].log()
    redelivered = [late.ctl("--json", "dead-letters", "--type", name, "--redeliver-all").stdout
                   for name in late.NAMES]
    assert sum(json.loads(one)["redelivered"] for one in redelivered) == missing
