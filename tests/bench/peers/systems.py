"""The systems that are compared: what each needs, and how it is built, started and asked.

README.md says why each has the settings that it has here. A system has a `name` and a `layout`;
`missing(programs)` says what it lacks, `make()` builds it, and `measure(programs, windows, asks)`
yields a run per window. `programs` is the folder of ours.
"""

import dataclasses
import functools
import json
import pathlib
import re
import shutil
import subprocess
import time
from typing import Callable

from cluster import Cluster, Failed, free_ports, peak_mib
from figures import FIGURES

HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parents[2] / "build" / "peers"
NODES = 3
WARM_UP_ASKS = 50_000
OWN_ASKS = 5  # times as many: a tenth of a second measures nothing


def said(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def pinned(file):
    return (HERE / file).read_text()


def version_in(text, behind=""):
    found = re.search(behind + r"\D*?(\d+\.\d+\.\d+(?:-\d{8})?)", text, re.DOTALL)
    return found[1] if found else ""


@dataclasses.dataclass(frozen=True)
class Own:
    """A program of ours, which starts its cluster, checks the run and prints the figures."""

    name: str
    layout: str
    command: str
    settings: str
    senders: int = 1  # among whom the asks in flight are divided

    def missing(self, programs):
        program = programs / self.command.split()[0]
        return "" if program.exists() else f"no {program}: build shardbusctl, shardbusd and " \
                                           "shardbus-floor, or say with --bin where they are"

    def make(self):
        """Nothing: they are built with the project."""

    def measure(self, programs, windows, asks):
        version = version_in(said(programs / "shardbusctl", "--version"))
        for window in windows:
            figures = self._run(f"{programs}/{self.command} --json --asks {OWN_ASKS * asks} "
                                f"--window {window // self.senders}")
            yield {"version": version, "window": window, "settings": self.settings, **figures}

    @staticmethod
    def _run(command):
        peaks = {}
        with subprocess.Popen(command.split(), text=True, stdout=subprocess.PIPE) as process:
            children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
            while process.poll() is None:
                for pid in (process.pid, *children.read_text().split()):
                    peaks[pid] = max(peaks.get(pid, 0), peak_mib(pid))
                time.sleep(0.05)
            output = process.stdout.read()
        if process.returncode != 0:
            raise Failed(f"{command}: code {process.returncode}")
        figures = {"rss_mib": round(sum(peaks.values()), 1), **json.loads(output)}
        return {name: figures[name] for name in ("asks", *FIGURES)}


@dataclasses.dataclass(frozen=True)
class Peer:
    """Somebody else's system; its nodes and client are the program in the folder of its name.

    What follows a dash in the name tells variants apart that share a folder.
    """

    name: str
    needs: tuple  # programs and headers
    get: str  # the command, or the words, that bring them
    build: tuple  # commands, run in a copy of the folder
    version: Callable[[], str]
    start: Callable[[Cluster, int], str]  # for so many in flight; tells the settings
    layout: str = "processes"
    warm_up_s: int = 0  # with one, all windows are measured in the same processes
    warm_up_asks: int = WARM_UP_ASKS

    def missing(self, _programs):
        missing = [name for name in self.needs if not is_there(name)]
        return f"no {', '.join(missing)}: {self.get}" if missing else ""

    def measure(self, _programs, windows, asks):
        for together in [windows] if self.warm_up_s else [[window] for window in windows]:
            with Cluster(self.make()) as cluster:
                settings = self.start(cluster, together[0])
                warm = time.monotonic() + self.warm_up_s
                cluster.ask(max(together), self.warm_up_asks)
                while time.monotonic() < warm:
                    cluster.ask(max(together), self.warm_up_asks)
                for window in together:
                    yield {"version": self.version(), "window": window, "settings": settings,
                           "asks": asks, **cluster.ask(window, asks)}

    def make(self):
        """Builds what changed since the last time, and gives the folder with the program."""
        name = self.name.partition("-")[0]
        folder = BUILD / name
        built = folder / "built"
        sources = [*HERE.glob("*.hpp"), *(HERE / name).iterdir()]
        if built.exists() and built.stat().st_mtime > max(file.stat().st_mtime for file in sources):
            return folder
        folder.mkdir(parents=True, exist_ok=True)
        for source in sources:
            shutil.copy(source, folder)
        for command in self.build:
            done = subprocess.run(command.split(), cwd=folder, capture_output=True, text=True,
                                  check=False)
            if done.returncode != 0:
                raise Failed(f"{command}\n{done.stdout}{done.stderr}")
        built.touch()
        return folder


def is_there(name):
    if not name.endswith((".h", ".hpp")):
        return shutil.which(name) is not None
    return is_there("c++") and subprocess.run(
        ("c++", "-E", "-x", "c++", "-"), input=f"#include <{name}>", text=True,
        capture_output=True, check=False).returncode == 0


def compile_with(libraries):
    return (f"c++ -O2 -DNDEBUG -std=c++20 peer.cpp -o peer {libraries}",)


def start_nats(cluster, window):
    send = "now" if window < 256 else "buffered"
    ports, routes = free_ports(NODES), free_ports(NODES)
    known = ",".join(f"nats://127.0.0.1:{route}" for route in routes)
    for port, route in zip(ports, routes):
        cluster.server(port, "nats-server", "-a", "127.0.0.1", "-p", port, "--cluster_name",
                       "peers", "--cluster", f"nats://127.0.0.1:{route}", "--routes", known)
    for number, port in enumerate(ports):
        cluster.node("./peer", "node", f"nats://127.0.0.1:{port}", send, number)
    cluster.client("./peer", "client", f"nats://127.0.0.1:{ports[0]}", send)
    return f"3 servers, sends {send}"


def start_redis(cluster, _window, batch=1):
    port = free_ports(1)[0]
    cluster.server(port, "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "",
                   "--appendonly", "no")
    for number in range(NODES):
        cluster.node("./peer", "node", port, batch, number)
    cluster.client("./peer", "client", port, batch)
    return f"1 server, lists, {batch} per command"


def start_caf(cluster, _window):
    ports = free_ports(NODES)
    for number, port in enumerate(ports):
        cluster.node("./peer", "node", port, number)
    cluster.client("./peer", "client", *ports)
    return "1 scheduler thread"


def start_datum(cluster, _window):
    ports = free_ports(NODES)
    for port in ports:
        cluster.node("target/release/peer", "node", port, ports[0])
    cluster.client("target/release/peer", "client", ports[0])
    return "refs kept"


def start_datum_in_process(cluster, _window):
    cluster.client("target/release/peer", "inprocess")
    return "refs kept"


def start_protoactor(cluster, _window):
    ports = free_ports(NODES)
    for port in ports:
        cluster.node("./peer", "node", port, *ports)
    cluster.client("./peer", "client", 0, *ports)
    return "automanaged"


def start_pekko(cluster, _window):
    ports = free_ports(NODES)
    java = ("java", "-cp", f"target/classes:{(cluster.folder / 'classpath').read_text()}", "Peer")
    for port in ports:
        cluster.node(*java, "node", port, ports[0])
    cluster.client(*java, "client", 0, ports[0])
    return "40 s warm-up, given executor"


REDIS = Peer("redis", ("c++", "redis-server", "hiredis/hiredis.h"),
             "apt-get install g++ redis-server libhiredis-dev", compile_with("-lhiredis"),
             lambda: version_in(said("redis-server", "--version")), start_redis)
DATUM = Peer("datum", ("cargo",), "install Rust 1.85 or newer", ("cargo build --release",),
             lambda: version_in(pinned("datum/Cargo.toml"), "datum-cluster"), start_datum)

# The same work as the peers do, which all use TCP.
COUNTERS = "shardbusctl bench throughput --layout processes --handler count"

SYSTEMS = (
    Own("shardbus", "processes", f"{COUNTERS} --transport tcp", "knows the owners"),
    Own("shardbus-any", "processes", f"{COUNTERS} --transport tcp --route any", "through one node"),
    Own("shardbus-unix", "processes", f"{COUNTERS} --transport unix", "Unix sockets"),
    Own("floor", "processes", "shardbus-floor", "bare ZeroMQ"),
    DATUM,
    Peer("nats", ("c++", "nats-server", "nats/nats.h"),
         "apt-get install g++ nats-server libnats-dev", compile_with("-lnats"),
         lambda: version_in(said("nats-server", "--version")), start_nats),
    REDIS,
    dataclasses.replace(REDIS, name="redis-batched",
                        start=functools.partial(start_redis, batch=1024)),
    Peer("pekko", ("java", "mvn"), "install Java 25 and Maven 3.10",
         ("mvn -q compile dependency:build-classpath -Dmdep.outputFile=classpath",),
         lambda: version_in(pinned("pekko/pom.xml"), "pekko-cluster-sharding-typed_2.13"),
         start_pekko, warm_up_s=40),
    Peer("protoactor", ("go",), "install Go 1.27 or newer",
         ("go mod tidy", "go build -o peer main.go"),
         lambda: version_in(pinned("protoactor/go.mod"), "protoactor-go"), start_protoactor),
    Peer("caf", ("c++", "caf/all.hpp"), "apt-get install g++ libcaf-dev",
         compile_with("-lcaf_io -lcaf_core"),
         lambda: version_in(said("ldd", BUILD / "caf" / "peer"), "libcaf_core"), start_caf),
    Own("shardbus", "inprocess", "shardbusctl bench throughput --layout inprocess",
        "tcp between nodes", senders=NODES),
    dataclasses.replace(DATUM, layout="inprocess", start=start_datum_in_process),
)
