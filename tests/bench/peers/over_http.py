"""The systems of `--layout http`: durable counters behind an HTTP port, under wrk."""

import dataclasses
import json
import os
from collections.abc import Callable

from cluster import Cluster, Failed, cpu_s, free_ports, peak_mib
from durable import RESTATE, Postgres, ServerCost, launch_restate
from systems import BUILD, HERE, Own, Peer, is_there, pinned, said, version_in

FASTAPI_PROCESSES = min(4, len(os.sched_getaffinity(0)))


def start_gateway(cluster, programs, database):
    (port,) = free_ports(1)
    cluster.server(port, programs.resolve() / "shardbusd", "--listen=127.0.0.1:0",
                   f"--gateway-listen=127.0.0.1:{port}", f"--store={database.url}",
                   "--builtin-persistence=state")
    return (), f"http://127.0.0.1:{port}/v1/counter"


def start_fastapi(cluster, _programs, database):
    (port,) = free_ports(1)
    database.sql("CREATE TABLE counters (id text PRIMARY KEY, total bigint NOT NULL)")
    for _ in range(FASTAPI_PROCESSES):
        cluster.node("venv/bin/python", "peer.py", port, database.url)
    return (), f"http://127.0.0.1:{port}/counter"


def start_ingress(cluster, _programs, _database):
    enter, port = launch_restate(cluster)
    with cluster.processes.pop() as client:  # it has registered the service
        client.kill()
    return enter, f"http://127.0.0.1:{port}/counter"


def total(enter, url):
    """Adds 0 to every counter, and sums the replies."""
    replies = said(*enter, "curl", "-sf", "--noproxy", "*", "-w", r"\n", "-d", '{"amount":0}',
                   "-H", "Content-Type: application/json", f"{url}/[1-1000]/add").split()
    if len(replies) != 1000:
        raise Failed(f"only {len(replies)} of 1,000 counters answered")
    return sum(map(int, replies))


def wrk(enter, url, connections, seconds):
    output = said(*enter, "wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=60s",
                  "-s", HERE / "add.lua", url)
    run = json.loads(output[output.index("{"):]) if "{" in output else {}
    if not run.get("asks") or run.pop("errors"):
        raise Failed(f"wrk had errors or no replies: {output}")
    return run


@dataclasses.dataclass(frozen=True)
class OverHttp:
    """Measures for a number of seconds instead of a number of asks."""

    program: Own | Peer
    start: Callable  # gives the command that enters its network, and the URL of its counters
    settings: str
    uses_postgres: bool = True
    layout = "http"

    @property
    def name(self):
        return self.program.name

    def missing(self, programs):
        tools = is_there("wrk") and is_there("curl")
        return self.program.missing(programs) if tools else "apt-get install wrk curl"

    def make(self):
        BUILD.mkdir(parents=True, exist_ok=True)
        return self.program.make() or BUILD

    def measure(self, programs, windows, seconds):
        version = (self.program.version() if isinstance(self.program, Peer)
                   else version_in(said(programs / "shardbusd", "--version")))
        with Postgres() as database, Cluster(self.make()) as cluster:
            target = self.start(cluster, programs, database)
            pids = [process.pid for process in cluster.processes]
            total(*target)
            wrk(*target, max(windows), seconds)
            for window in windows:
                before, cpu = total(*target), -sum(map(cpu_s, pids))
                with ServerCost(database) as cost:
                    run = wrk(*target, window, seconds)
                cpu += sum(map(cpu_s, pids)) + cost.cpu_s * self.uses_postgres
                # wrk abandons the requests that are in flight when its time is up.
                if not 0 <= total(*target) - before - run["asks"] <= window:
                    raise Failed("the counters do not match the replies")
                yield {"version": version, "window": window, "settings": self.settings,
                       "asks_per_s": run["asks"] * 1e6 / run.pop("us"), **run,
                       "cpu_us_per_ask": cpu * 1e6 / run["asks"],
                       "rss_mib": sum(map(peak_mib, pids)) + cost.mib * self.uses_postgres}


FASTAPI = Peer("fastapi", ("python3",), "apt-get install python3-venv",
               ("python3 -m venv venv", "venv/bin/pip install -q -r requirements.txt"),
               lambda: version_in(pinned("fastapi/requirements.txt"), "fastapi"), start=None)

HTTP_SYSTEMS = (
    OverHttp(Own("shardbus", "http", "shardbusd", ""), start_gateway, "1 node, PostgreSQL"),
    OverHttp(FASTAPI, start_fastapi, f"{FASTAPI_PROCESSES} processes, asyncpg, PostgreSQL"),
    OverHttp(RESTATE, start_ingress, "1 server, Node.js service", uses_postgres=False),
)
