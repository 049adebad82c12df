"""Subscriptions while the first database, which has their list, is down."""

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


def test_events_arrive_from_a_node_that_wrote_only_during_the_outage(monkeypatch):
    def received(entity):
        with shardbus.Worker(a.address, [Revisions]):
            a.ctl_json("subscriptions", "wait", "revisions", "counter", "--timeout", f"{TIMEOUT}s")
            return a.client.entity("revisions", entity).ask("get", timeout=TIMEOUT)

    def allow_first(allowed):
        name = first.rpartition("/")[2].partition("?")[0]
        server.sql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS {allowed}")
        server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                   f"WHERE datname = '{name}' AND NOT {allowed}")

    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        first = server.new_database()
        second = server.new_database().replace(f":{server.password}", "")
        with Cluster("--store", first, "--builtin-persistence=events", *PATIENT) as cluster:
            (a,) = cluster.start("a")
            shard = a.where("counter", "ann")["shard"]
            a.ask("counter", "bob", "add", {"amount": 1})
            a.ctl_json("store", "add", "second", second, "--store", first)
            a.ctl_json("store", "move", "counter", "--to", "second", "--store", first)
            assert received("bob") == [1]
            a.ctl_json("rebalance", "--suspend")
            b = cluster.add("b")
            cluster.wait()
            allow_first(False)
            a.ctl_json("move", f"counter:{shard}", "b")
            wait_until(lambda: a.where("counter", "ann")["owner"] == "b")
            assert b.ask("counter", "ann", "add", {"amount": 1}) == 1
            b.kill()
            allow_first(True)
            wait_until(lambda: a.ctl("subscriptions").returncode == 0, "the list can be read")
            assert received("ann") == [1]
