"""Two private PostgreSQL servers, each run by a Patroni. These agree through their own Raft."""

import contextlib
import http.client
import json
import os
import shutil
import sys

import pypi
from daemons import PATIENCE, Process
from network import die_with_parent
from ports import free_port
from postgres import START_SECONDS, Postgres, _kill, program
from stored import Database
from waiting import wait_until

# From PyPI, because Debian's package would also install a system service.
PACKAGES = ("patroni==4.1.6", "pysyncobj==0.3.17", "psycopg2-binary==2.9.13")
SETTINGS = {"fsync": "off", "shared_buffers": "16MB", "unix_socket_directories": "",
            "dynamic_shared_memory_type": "mmap", "wal_retrieve_retry_interval": "500ms"}


class Managed(Postgres):
    """A server that Patroni creates, starts and stops."""

    def __init__(self, name, pair):
        super().__init__(port=free_port())
        self.name, self._pair, self._patroni = name, pair, None
        self.api, self.raft = (f"127.0.0.1:{free_port()}" for _ in range(2))

    def _create(self):
        # Under root, Patroni runs as `nobody`, who cannot read the cache in the home folder.
        shutil.copytree(pypi.install(*PACKAGES), self.folder / "packages")
        (self.folder / "patroni.yml").write_text(json.dumps(self._configuration()))
        if self.account:
            for path in self.folder.rglob("*"):
                os.chown(path, self.account["user"], self.account["group"])

    def _configuration(self):
        address = f"127.0.0.1:{self.port}"
        return {
            "scope": "bank", "name": self.name, "watchdog": {"mode": "off"},
            "restapi": {"listen": self.api, "connect_address": self.api},
            "raft": {"self_addr": self.raft, "data_dir": f"{self.folder}/raft",
                     "bind_addr": self.raft,  # or it listens on all interfaces
                     "partner_addrs": [self._pair.other(self).raft]},
            "bootstrap": {
                # With long limits, a busy machine causes no failover of its own.
                "dcs": {"loop_wait": 1, "ttl": 300, "retry_timeout": 60},
                "initdb": ["no-sync", "no-locale", {"encoding": "UTF8"}]},
            "postgresql": {
                "listen": address, "connect_address": address, "parameters": SETTINGS,
                "data_dir": f"{self.folder}/data", "pgpass": f"{self.folder}/pgpass",
                "bin_dir": os.path.dirname(program("postgres")),
                "basebackup": ["no-sync", {"checkpoint": "fast"}],
                "pg_hba": ["host all,replication all 127.0.0.1/32 scram-sha-256"],
                "authentication": {
                    "superuser": {"username": "postgres", "password": self.password},
                    "replication": {"username": "replicator", "password": self.password}}}}

    def start(self):
        """Does not wait, because Raft needs both members."""
        python = os.path.realpath(sys.executable)  # its links may lead through the home folder
        self._patroni = Process(
            python, "-m", "patroni", "patroni.yml", name=self.name, folder=self._pair.logs,
            env={"PATH": os.defpath, "HOME": str(self.folder), "LC_ALL": "C.UTF-8",
                 "PYTHONPATH": f"{self.folder}/packages"},
            cwd=self.folder, preexec_fn=die_with_parent, **self.account)

    def kill(self):
        """Patroni goes first, or it would start the server again."""
        if not self._patroni:
            return
        self._patroni.process.kill()
        self._patroni.wait()
        with contextlib.suppress(FileNotFoundError, IndexError):
            # During initdb, the file has the negated pid.
            pid = abs(int((self.folder / "data/postmaster.pid").read_text().split()[0]))
            _kill(pid, self.folder)
        self._patroni.close()

    def request(self, method, path, body=None):
        """Gives the status and the text of Patroni's reply."""
        assert self._patroni.process.poll() is None, f"{self.name} has ended"
        with contextlib.closing(http.client.HTTPConnection(self.api, timeout=2 * PATIENCE)) as api:
            api.request(method, path, body and json.dumps(body))
            reply = api.getresponse()
            return reply.status, reply.read().decode()

    def has_role(self, role):
        try:
            return self.request("GET", f"/{role}")[0] == 200
        except ConnectionRefusedError:
            return False


class PatroniPair(Database, contextlib.ExitStack):
    """`server` is the primary. Replication is asynchronous, which is Patroni's default."""

    def __init__(self, logs):
        contextlib.ExitStack.__init__(self)
        self.logs = logs
        self.servers = [Managed("patroni1", self), Managed("patroni2", self)]
        self.servers[1].password = self.servers[0].password
        with contextlib.ExitStack() as undo:
            for server in self.servers:
                undo.enter_context(server)
            [primary] = wait_until(lambda: [one for one in self.servers if one.has_role("primary")],
                                   "Patroni has a primary", START_SECONDS)
            Database.__init__(self, primary)
            self._wait_for_standby()
            self.push(undo.pop_all())

    def other(self, server):
        return next(one for one in self.servers if one is not server)

    def url_with(self, port=None):
        hosts = ",".join(f"127.0.0.1:{one.port}" for one in self.servers)
        return f"postgresql://postgres:{self.server.password}@{hosts}/{self._name}"

    def switch_over(self):
        """Sends the request of `patronictl switchover`, and waits until the roles are swapped."""
        candidate = self.other(self.server)
        status, text = self.server.request(
            "POST", "/switchover", {"leader": self.server.name, "candidate": candidate.name})
        # After 20 s Patroni stops waiting for the outcome, but the switchover goes on.
        assert status == 200 or "status unknown" in text, text
        wait_until(lambda: candidate.has_role("primary"), "the promotion ends", START_SECONDS)
        self.server, self.url = candidate, super().url_with(candidate.port)
        self._wait_for_standby()

    def _wait_for_standby(self):
        def streams():
            members = json.loads(self.server.request("GET", "/cluster")[1])["members"]
            return {one["name"]: one["state"] for one in members} == {
                self.server.name: "running", self.other(self.server).name: "streaming"}

        wait_until(streams, "the standby streams", START_SECONDS)
