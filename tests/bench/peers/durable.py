"""The systems of `--layout durable`: counters that are on disk before they answer."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading

from cluster import Failed, free_ports
from systems import BUILD, HERE, Own, Peer, pinned, said, version_in

sys.path.insert(0, str(HERE.parents[1] / "support"))
from postgres import Postgres  # noqa: E402

RESTATE_CONFIG = """
base-dir = "data"
disable-telemetry = true
log-filter = "warn"
listen-mode = "tcp"
default-num-partitions = {partitions}
bind-ip = "127.0.0.1"
advertised-host = "127.0.0.1"
bind-address = "127.0.0.1:{fabric}"
admin.bind-address = "127.0.0.1:{admin}"
ingress.bind-address = "127.0.0.1:{ingress}"
"""
RESTATE_PARTITIONS = 2


def launch_restate(cluster):
    """Gives the command that enters its network, and the port of its ingress."""
    fabric, admin, ingress, service = free_ports(4)
    shutil.rmtree(cluster.folder / "data", ignore_errors=True)
    (cluster.folder / "restate.toml").write_text(RESTATE_CONFIG.format(
        fabric=fabric, admin=admin, ingress=ingress, partitions=RESTATE_PARTITIONS))
    # Not npm's launcher, whose child would be neither measured nor stopped.
    server = next(cluster.folder.glob("node_modules/@restatedev/*-linux-*/bin/restate-server"))
    # It looks for a newer release even with telemetry off, so its network has only a loopback.
    cluster.node("unshare", "--map-root-user", "--net", "sh", "-c",
                 'ip link set lo up && echo ready && exec "$0" -c restate.toml >&2', server)
    enter = ("nsenter", "--target", str(cluster.processes[0].pid), "--user", "--net",
             "--preserve-credentials")
    peer = (*enter, "env", "RESTATE_LOGGING=ERROR", "NODE_ENV=production", "node", "peer.mjs")
    cluster.node(*peer, "node", service)
    cluster.client(*peer, "client", ingress, admin, service)
    return enter, ingress


def start_restate(cluster, _window):
    launch_restate(cluster)
    return f"1 server, {RESTATE_PARTITIONS} partitions, Node.js service"


class ServerCost:
    """CPU time and peak memory of a PostgreSQL server's processes within a `with` block."""

    def __init__(self, database):
        self.pid = (database.folder / "data/postmaster.pid").read_text().split()[0]
        self.cpu_s = self.mib = 0
        self._over = threading.Event()
        self._watcher = threading.Thread(target=self._watch)

    def __enter__(self):
        self._before = self._cpu_s()
        self._watcher.start()
        return self

    def __exit__(self, *_):
        self._over.set()
        self._watcher.join()
        self.cpu_s = self._cpu_s() - self._before

    def _read_all(self, name):
        children = pathlib.Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split()
        for pid in (self.pid, *children):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                yield pathlib.Path(f"/proc/{pid}/{name}").read_text()

    def _cpu_s(self):
        """Includes the backends that have ended."""
        return sum(int(ticks) for stat in self._read_all("stat")
                   for ticks in stat.rpartition(")")[2].split()[11:15]) / os.sysconf("SC_CLK_TCK")

    def _watch(self):
        while not self._over.wait(0.5):
            pages = sum(int(statm.split()[1]) for statm in self._read_all("statm"))
            self.mib = max(self.mib, pages * os.sysconf("SC_PAGE_SIZE") / 2**20)


class OwnOnSqlite(Own):
    """`bench durable`, which runs for a fixed time instead of a number of asks."""

    def measure(self, programs, windows, _asks):
        version = version_in(said(programs / "shardbusctl", "--version"))
        for window in windows:
            run = self.run(programs, window)
            yield {"version": version, "window": window, "settings": self.settings,
                   "asks": run["writes"], "asks_per_s": run["writes_per_s"],
                   "cpu_us_per_ask": run["cpu_us_per_write"], "p50_us": run["p50_us"],
                   "p99_us": run["p99_us"], "rss_mib": run["rss_mb"]}

    def run(self, programs, window):
        BUILD.mkdir(parents=True, exist_ok=True)
        return self.bench(programs, window, f"sqlite:{BUILD}/counters")

    def bench(self, programs, window, url):
        program, *words = self.command.split()
        done = subprocess.run([programs / program, *words, f"--store={url}", f"--window={window}"],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failed(f"{self.command}: {done.stderr}")
        return json.loads(done.stdout)


class OwnOnPostgres(OwnOnSqlite):
    """The same on a private server, whose CPU time and memory are added."""

    def run(self, programs, window):
        with Postgres() as database, ServerCost(database) as cost:
            run = self.bench(programs, window, database.url)
        run["cpu_us_per_write"] += cost.cpu_s * 1e6 / run["acknowledged"]
        run["rss_mb"] += cost.mib
        return run


BENCH = "shardbusctl bench durable --no-baseline --json"

# The packages' only install script reports the download.
RESTATE = Peer("restate", ("node", "npm", "unshare", "nsenter", "ip"),
               "install Node.js 26 or newer, util-linux and iproute2",
               ("npm install --ignore-scripts --no-audit --no-fund",),
               lambda: version_in(pinned("restate/package.json"), "restate-server"), start_restate,
               layout="durable", warm_up_s=10, warm_up_asks=5000)

DURABLE_SYSTEMS = (
    OwnOnPostgres("shardbus", "durable", BENCH, "3 nodes, PostgreSQL"),
    OwnOnSqlite("shardbus-sqlite", "durable", BENCH, "1 node, SQLite"),
    RESTATE,
)
