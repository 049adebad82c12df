"""A database that moves from server to server by failovers and restores."""

import contextlib
import re
import subprocess

from daemons import SOURCE
from ports import free_port
from postgres import Postgres, program
from replication import Blank, PgBouncer, Snapshot, Standby, Upgraded, forget_standby
from stored import Database
from waiting import wait_until

# SIGKILL keeps the page cache, so fsync would only slow the many starts down.
SETTINGS = {"fsync": "off", "wal_keep_size": "256MB", "shared_buffers": "16MB",
            "wal_level": "logical"}
CONTENTS = """
SELECT tablename, md5(query_to_xml(
  format('SELECT t::text FROM shardbus.%I t ORDER BY 1', tablename), true, false, '')::text)
FROM pg_tables WHERE schemaname = 'shardbus'
"""


class Replicated(Database, contextlib.ExitStack):
    """`server` is the primary. A node that starts gets a URL with `ports`, the oldest first."""

    def __init__(self, failovers=1):
        contextlib.ExitStack.__init__(self)
        Database.__init__(self, self.enter_context(Postgres(SETTINGS)))
        self._spare_ports = [free_port() for _ in range(failovers)]
        self.ports = [self.server.port, *self._spare_ports]
        self.standby = self.pooler = None
        self._outdated = {}

    def url_with(self, port=None):
        """Nodes reach the servers directly, also in a cluster with proxies."""
        hosts = ",".join(f"127.0.0.1:{one}" for one in self.ports)
        return f"postgresql://postgres:{self.server.password}@{hosts}/{self._name}"

    def url_of(self, server):
        return super().url_with(server.port)

    def add_pooler(self):
        self.pooler = self.enter_context(PgBouncer(self.server, self._name))
        self.ports = [self.pooler.port]

    def add_standby(self, synchronous=False):
        self.standby = self.enter_context(Standby(self.server, self._spare_ports.pop(0)))
        if synchronous:
            self.standby.make_synchronous()

    def stop_replication(self):
        """The standby has all commits so far, and gets no later one."""
        self.standby.catch_up()
        self.standby.cut_off()

    def promote(self):
        """Gives the former primary, which runs on unless the test has ended it."""
        self.standby.promote()
        return self._use(self.standby)

    def fail_over(self):
        self.server.kill()
        return self.promote()

    def switch_over(self):
        """Loses nothing, because a primary that shuts down sends all it has."""
        self.standby.catch_up()
        self.server.stop()
        return self.promote()

    def snapshot(self):
        return self.enter_context(Snapshot(self.server))

    def dump(self, *options, listed=False):
        """Gives a new server that has loaded a dump. If `listed`, the nodes' URL has its port."""
        server = self.enter_context(Blank(self.server, self._spare_ports.pop(0) if listed else 0))
        server.sql(f"CREATE DATABASE {self._name}")
        for (role,) in self.server.sql("SELECT rolname FROM pg_roles WHERE oid >= 16384"):
            server.sql(f"CREATE ROLE {role} LOGIN PASSWORD '{server.password}'")
        text = subprocess.check_output([program("pg_dump"), *options, self.url], text=True)
        server.sql(text, self.url_of(server))
        return server

    def logical_replica(self, listed=False):
        replica = self.dump("--schema-only", "--no-publications", "--no-subscriptions",
                            listed=listed)
        self._sql("CREATE PUBLICATION everything FOR ALL TABLES")
        replica.sql(f"CREATE SUBSCRIPTION green CONNECTION '{self.url}' PUBLICATION everything",
                    self.url_of(replica))
        wait_until(lambda: not replica.sql(
            "SELECT 1 FROM pg_subscription_rel WHERE srsubstate NOT IN ('r', 's')",
            self.url_of(replica)), "the replica has copied all tables", 120)
        return replica

    def switch_to_green(self, green):
        page = (SOURCE / "lib/docs/database/postgresql.md").read_text()
        sequences, read_only = re.findall(r"```sql(.*?)```", page, re.S)
        green.sql(sequences, self.url_of(green))
        self.server.sql(read_only.replace("shop", self._name))
        return self._use(green)

    def upgrade(self):
        self.server.stop()
        self._use(self.enter_context(Upgraded(self.server, self.server.port)))

    def restore(self, snapshot):
        self.server.kill()
        self.boot_outdated(snapshot, None if self.pooler else self.server.port)
        self._use(snapshot)

    def boot_outdated(self, server, port=None):
        """Starts a writable server. First notes its contents, on a port that no node knows."""
        port = port or server.port
        server.stop()
        forget_standby(server)
        server.port = free_port()
        server.start()
        self._outdated[server] = self._contents(server)
        server.stop()
        server.port = port
        server.start()

    def check_outdated_are_unchanged(self):
        assert self._outdated
        for server, before in self._outdated.items():
            assert self._contents(server) == before

    def drop_connections(self):
        self.server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                        f"WHERE datname = '{self._name}'")

    def _contents(self, server):
        return dict(server.sql(CONTENTS, self.url_of(server)))

    def _use(self, server):
        former, self.server = self.server, server
        self.url = self.url_of(server)
        if self.pooler:
            self.pooler.point_at(server)
        return former


def timeline(node):
    return node.ctl_json("store", "status")["timeline"]


def check_alarms(node, count):
    """The log, the status and the metrics all show that many rollbacks."""
    def metric():
        found = re.search(r"^shardbus_store_rolled_back_total\S* (\S+)$", node.http("/metrics")[1],
                          re.M)
        assert found, "the metric is missing"
        return float(found[1])

    wait_until(lambda: metric() == node.logged("store.rolled_back") == count, f"{count} alarms")
    assert node.ctl_json("store", "status")["rolled_back"] == count
