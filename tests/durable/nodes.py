"""The cluster of tests/chaos on a database, with bank workers and proxies if asked for."""

import itertools
import pathlib
import sys
import urllib.error

import shardbus
from daemons import PATIENCE, SLOWER, SOURCE, environment
from http_cluster import fetch
from links import LinkProcess
from members import Member, Members

DATABASE = "database"  # its name in Links
PROXY_HOST = "127.0.0.2"
LEASE = 1 * SLOWER  # seconds
SHORT_LEASE = ("--lease-time", f"{LEASE}s")
# Longer than any test, so a takeover that waits for expiry fails it.
LONG_LEASE = ("--lease-time", "10m")
SLOW_LEAVE = ("--leave-timeout", "50s")  # on a busy machine, the default is not enough
SHORT_TIMEOUT = ("--store-timeout", f"{500 * SLOWER}ms")


def worker_command(address, shards=16):
    return [sys.executable, pathlib.Path(__file__).with_name("bank_worker.py"), address,
            str(shards)]


def worker_environment():
    return environment(PYTHONPATH=str(SOURCE / "bindings/python"))


class DurableMember(Member):
    """Clients and workers reach it directly; with proxies, other nodes come through PROXY_HOST."""

    store_port, _proxies = None, ()

    @property
    def port(self):
        return int(self.address.rpartition(":")[2])

    def start(self, wait=True, worker=True):
        links = self.cluster.links
        if links and not self._proxies:
            self.store_port = self.store_port or links.open(
                ("127.0.0.1", 0), self.cluster.database.server.port, DATABASE, self.name)
            self._proxies = [links.open((PROXY_HOST, port), port, self.name)
                             for port in range(self.port, self.port + 3)]
            super().start(wait=False)
            links.name_process(self.name, self.daemon.process.pid)
        return super().start(wait, worker)

    def wait_ended(self, *patience):
        code = super().wait_ended(*patience)
        # Only a refused connection proves its death to the others.
        while self._proxies:
            self.cluster.links.close(self._proxies.pop())
        return code

    def ask(self, type_name, name, method, payload=None, **options):
        return self.client.entity(type_name, name).ask(method, payload, PATIENCE, **options)

    def read(self, type_name, names):
        """Gives each entity's reply to `get`, retrying while the cluster recovers."""
        retry = shardbus.RetryPolicy(backoff_max=0.1)
        asks = [self.client.entity(type_name, name).ask_future("get", None, PATIENCE, retry=retry)
                for name in names]
        return {name: ask.result() for name, ask in zip(names, asks)}

    def add(self, name, times=1):
        """Adds 1 to a counter that many times, retrying like `read`. Gives the last total."""
        retry = shardbus.RetryPolicy(backoff_max=0.1)
        return [self.ask("counter", name, "add", {"amount": 1}, retry=retry)
                for _ in range(times)][-1]

    def refusal(self, name, method):
        """Gives the error of an ask that a counter must not answer."""
        ask = self.client.entity("counter", name).ask_future(
            method, {"amount": 1} if method == "add" else None, 2 * SLOWER)
        assert ask.exception(), f"{self.name} answered {method} with {ask.result()}"
        return ask.exception()

    def logged(self, event):
        return sum(event in line.split()[:3] for line in self.lines())

    def http(self, path):
        """Gives the status and the body. The node needs --http-listen."""
        try:
            return 200, fetch(self.daemon.fields["http"].rstrip("/") + path).decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()

    def owned(self, type_name, count=1):
        """Gives ids of entities that this node owns."""
        owners = self.owners(type_name)
        assert self.name in owners, owners
        names = (f"id-{number}" for number in itertools.count())
        return list(itertools.islice(
            (name for name in names
             if owners[shardbus.shard_of(name.encode(), len(owners))] == self.name), count))


class DurableCluster(Members):
    """With `account_shards`, the only type is `account`, and every node has a worker for it."""

    node_class = DurableMember

    def __init__(self, size, folder, database, flags=(), persistence="events", proxied=False,
                 account_shards=0, prefix="n"):
        types = (["--builtin-types", "false"] if account_shards
                 else ["--builtin-persistence", persistence])
        leave = () if "--leave-timeout" in flags else SLOW_LEAVE
        super().__init__(size, folder, flags=[*types, *leave, *flags], prefix=prefix)
        self.database, self.account_shards = database, account_shards
        self._link_process = LinkProcess() if proxied else None
        self.links = self._link_process.Links() if proxied else None
        self.start_all()

    def __exit__(self, *error):
        try:
            return super().__exit__(*error)
        finally:
            if self._link_process:
                self._link_process.shutdown()

    def worker_command(self, member):
        return self.account_shards and worker_command(member.address, self.account_shards)

    def seeds_of(self, member):
        host = PROXY_HOST if self.links else "127.0.0.1"
        return [f"tcp://{host}:{one.port}" for one in self]

    def flags_of(self, member):
        proxied = ["--advertise", PROXY_HOST, "--unix-sockets", "false"] if self.links else []
        return [*super().flags_of(member), *proxied,
                "--store", self.database.url_with(port=member.store_port)]
