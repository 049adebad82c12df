"""Tells reach the owner of a durable type just after its only worker has stopped."""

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


# Each type gets its first tell at another moment, so some are on their way while the coordinator
# takes their shards away.
@pytest.mark.parametrize("node", ["a", pytest.param("c", marks=pytest.mark.full)])
def test_a_first_tell_keeps_its_place_whenever_it_arrives(node, tmp_path):
    names = [f"diary{number}" for number in range(30)]
    with (Postgres() as server,
          Brokers(Figures(), [*PATIENT, "--store", server.url], tmp_path, "") as site):
        for name in "abc":
            site.place(name, 0.15)
        site.start("a", "b", "c")
        worker = site.worker(site["c"], [*map(diary, names), Idle])
        site.wait(types=[*names, "idle"])
        entities = [site["b"].client.entity(name, "d") for name in names]
        assert worker.stop(PATIENCE).clean
        for entity in entities:
            entity.tell("write", {"number": 0})
            time.sleep(0.07)
        wait_until(lambda: not any(site.owners("idle")), "the idle type has no owners")
        for entity in entities:
            entity.tell("write", {"number": 1})
        site.worker(site[node], list(map(diary, names)))
        site.wait(types=names)
        counts = [entity.ask_future("count", timeout=PATIENCE) for entity in entities]
        assert [count.result(PATIENCE) for count in counts] == [2] * len(names)
