"""The systems of `--layout topics`: one log on one server, flushed before each acknowledgement."""

import contextlib
import dataclasses
import shutil

from cluster import free_ports
from durable import Postgres
from systems import HERE, Peer, compile_with, said, version_in

WARM_UP = 5000


def empty_data(cluster):
    """All systems write below one folder, and so to the same disk."""
    folder = cluster.folder / "data"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    return folder


def start_jetstream(cluster, window):
    (port,) = free_ports(1)
    (cluster.folder / "nats.conf").write_text(
        f'listen: 127.0.0.1:{port}\n'
        f'jetstream {{ store_dir: "{empty_data(cluster)}", sync_interval: always }}\n')
    cluster.server(port, "nats-server", "-c", "nats.conf")
    cluster.client("./peer", f"nats://127.0.0.1:{port}", "now" if window < 256 else "buffered")
    return "sync_interval always"


def start_streams(cluster, _window):
    (port,) = free_ports(1)
    cluster.server(port, "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "",
                   "--dir", empty_data(cluster), "--appendonly", "yes", "--appendfsync", "always",
                   "--auto-aof-rewrite-percentage", "0")
    cluster.client("./peer", port)
    return "appendfsync always"


class JetStream(Peer):
    def missing(self, programs):
        if why := super().missing(programs):
            return why
        has_sync = [int(part) for part in self.version().split(".")[:2]] >= [2, 10]
        return "" if has_sync else f"{self.version()} cannot flush each write: {self.get}"


@dataclasses.dataclass(frozen=True)
class OwnTopic:
    """shardbusd, with a client that is built and measured exactly as those of the peers."""

    name: str
    postgres: bool = False
    layout: str = "topics"

    def missing(self, programs):
        program = programs / "shardbusd"
        return "" if program.exists() else f"no {program}: build it, or say with --bin where it is"

    def make(self):
        """Nothing yet: the client links the library beside the programs."""

    def measure(self, programs, windows, asks):
        daemon, library = programs.resolve() / "shardbusd", programs.resolve().parent / "lib"

        def start(cluster, _window):
            port, peer, gossip = free_ports(3)
            store = database.new_database() if database else f"sqlite:{empty_data(cluster)}/db"
            cluster.server(port, daemon, "--listen", f"127.0.0.1:{port}", "--store", store,
                           "--peer-listen", f"127.0.0.1:{peer}", "--builtin-topic", "true",
                           "--gossip-listen", f"127.0.0.1:{gossip}", "--unix-sockets", "false")
            cluster.client("env", f"LD_LIBRARY_PATH={library}", "./peer", f"127.0.0.1:{port}")
            return ("PostgreSQL, fsync on; its CPU and memory are left out" if database
                    else "SQLite, synchronous FULL")

        build = compile_with(f"-DMSGPACK_NO_BOOST -I{HERE.parents[2]}/include -L{library} "
                             "-lshardbus -pthread")
        client = Peer(self.name, (), "", build, lambda: version_in(said(daemon, "--version")),
                      start, warm_up_asks=WARM_UP)
        with Postgres() if self.postgres else contextlib.nullcontext() as database:
            yield from client.measure(programs, windows, asks)


TOPIC_SYSTEMS = (
    OwnTopic("shardbus"),
    OwnTopic("shardbus-postgres", postgres=True),
    JetStream("jetstream", ("c++", "nats-server", "nats/nats.h"),
              "put nats-server 2.10 or newer on the PATH, and apt-get install g++ libnats-dev",
              compile_with("-lnats -pthread"), lambda: version_in(said("nats-server", "--version")),
              start_jetstream, layout="topics", warm_up_asks=WARM_UP),
    Peer("streams", ("c++", "redis-server", "hiredis/hiredis.h"),
         "apt-get install g++ redis-server libhiredis-dev", compile_with("-lhiredis -pthread"),
         lambda: version_in(said("redis-server", "--version")), start_streams, layout="topics",
         warm_up_asks=WARM_UP),
)
