"""The cluster of tests/chaos on a database, with bank workers and proxies if asked for."""

import contextlib
import itertools
import pathlib
import subprocess
import sys

import shardbus
from cluster import Cluster, Member
from daemons import PATIENCE, SLOWER, SOURCE, environment, read_line
from links import LinkProcess
from network import die_with_parent

DATABASE = "database"  # its name in Links
PROXY_HOST = "127.0.0.2"
LEASE = 1 * SLOWER  # seconds
SHORT_LEASE = ("--lease-time", f"{LEASE}s")
SHORT_TIMEOUT = ("--store-timeout", f"{500 * SLOWER}ms")


def worker_command(address, shards=16):
    return [sys.executable, pathlib.Path(__file__).with_name("bank_worker.py"), address,
            str(shards)]


def worker_environment():
    return environment(PYTHONPATH=str(SOURCE / "bindings/python"))


class DurableMember(Member):
    """Clients and workers reach it directly; with proxies, other nodes come through PROXY_HOST."""

    def __init__(self, cluster, number, prefix):
        super().__init__(cluster, number)
        self.name = f"{prefix}{number}"
        self.port = int(self.address.rpartition(":")[2])
        self.store_port = cluster.links and cluster.links.open(
            ("127.0.0.1", 0), cluster.database.server.port, DATABASE, self.name)
        self._proxies = []
        self._client = None

    def start(self, wait=True, worker=True):
        links = self.cluster.links
        if links and not self._proxies:
            self._proxies = [links.open((PROXY_HOST, port), port, self.name)
                             for port in range(self.port, self.port + 3)]
            super().start(wait=False)
            links.name_process(self.name, self.daemon.process.pid)
        return super().start(wait, worker)

    def start_worker(self):
        if self.worker is None:
            with (self.cluster.folder / f"{self.name}.worker.log").open("a") as log:
                self.worker = subprocess.Popen(
                    worker_command(self.address, self.cluster.account_shards), text=True,
                    stdout=subprocess.PIPE, stderr=log, env=worker_environment(),
                    preexec_fn=die_with_parent)
            assert read_line(self.worker.stdout, f"the worker of {self.name}") == "ready"

    def daemon_ended(self):
        # Only a refused connection proves its death to the others.
        while self._proxies:
            self.cluster.links.close(self._proxies.pop())
        super().daemon_ended()
        if self._client:
            self._client.close()
            self._client = None

    @property
    def client(self):
        self._client = self._client or shardbus.connect(self.address, timeout=PATIENCE)
        return self._client

    def ask(self, type_name, name, method, payload=None, **options):
        return self.client.entity(type_name, name).ask(method, payload, PATIENCE, **options)

    def read(self, type_name, names):
        """Gives each entity's reply to `get`, retrying while the cluster recovers."""
        retry = shardbus.RetryPolicy(backoff_max=0.1)
        asks = [self.client.entity(type_name, name).ask_future("get", None, PATIENCE, retry=retry)
                for name in names]
        return {name: ask.result() for name, ask in zip(names, asks)}

    def counter(self, name):
        return self.ask("$node", "", "status")["counters"][name]

    def owned(self, type_name, count=1):
        """Gives ids of entities that this node owns."""
        owners = self.cluster.owners(type_name, self)
        assert self.name in owners.values(), owners
        names = (f"id-{number}" for number in itertools.count())
        return list(itertools.islice(
            (name for name in names
             if owners[shardbus.shard_of(name.encode(), len(owners))] == self.name), count))


class DurableCluster(Cluster):
    """With `account_shards`, the only type is `account`, and every node has a worker for it."""

    def __init__(self, size, folder, database, flags=(), persistence="events", proxied=False,
                 account_shards=0, prefix="n"):
        workers = account_shards > 0
        types = ["--builtin-types", "false"] if workers else ["--builtin-persistence", persistence]
        super().__init__(0, folder, flags=[*types, *flags], start=False, workers=workers)
        self.database = database
        self.account_shards = account_shards
        self._link_process = LinkProcess() if proxied else None
        self.links = self._link_process.Links() if proxied else None
        self.members = [DurableMember(self, number, prefix) for number in range(1, size + 1)]
        with contextlib.ExitStack() as undo:
            undo.callback(self.close)
            self.start_all()
            undo.pop_all()

    def flags_of(self, member):
        if not self.links:
            return [*super().flags_of(member), "--store", self.database.url]
        return ["--seeds", ",".join(f"tcp://{PROXY_HOST}:{one.port}" for one in self.members),
                "--advertise", PROXY_HOST, "--unix-sockets", "false", *self.flags,
                "--store", self.database.url_with(port=member.store_port)]

    # These two are polled; over an open session that is much cheaper than starting shardbusctl.
    def status(self, member):
        with contextlib.suppress(shardbus.ShardbusError):
            return member.ask("$node", "", "status")

    def view(self, member):
        with contextlib.suppress(shardbus.ShardbusError):
            return {row["name"]: (row["state"], row["reachable"], row["incarnation"])
                    for row in member.ask("$node", "", "members")}

    def others(self, member):
        return [other for other in self.members if other is not member]

    def close(self):
        super().close()
        if self._link_process:
            self._link_process.shutdown()
