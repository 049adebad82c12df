"""Measures "the ten latest orders of one owner" through an index, beside SQL with an index.

It also measures what an index costs the writes of a Python worker.
"""

import argparse
import asyncio
import dataclasses
import json
import pathlib
import random
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "support"), str(TESTS.parent / "bindings/python")]

import pypi  # noqa: E402
import shardbus  # noqa: E402
from cluster import PATIENT, Cluster  # noqa: E402
from postgres import Postgres, program  # noqa: E402
from waiting import wait_until  # noqa: E402

OWNERS = 100
WRITTEN = {"unindexed": [], "same_key": [("owner", "created")], "changed_key": [("owner", "total")]}
# Writing the views directly takes seconds, and leaves the whole index to the node's builder.
FILL = """WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {0})
INSERT INTO {1}view_rows SELECT type, CAST('o' || n AS {2}),
  CAST('{{"owner":"u' || (n % 100) || '","created":' || n
       || ',"total":' || (n % 977) || '}}' AS {2})
FROM numbers, {1}types WHERE name = '{3}'"""
SQL_INDEX = """CREATE INDEX latest ON shardbus.view_rows ((shardbus.view_json(document)->>'owner'),
  ((shardbus.view_json(document)->>'created')::bigint)); ANALYZE"""
SQL = """SELECT id, view FROM shardbus.views WHERE cluster = 'shardbus' AND type = 'large'
  AND view->>'owner' = $1 ORDER BY (view->>'created')::bigint DESC LIMIT 10"""


@dataclasses.dataclass
class Summary:
    owner: str = ""
    created: int = 0
    total: int = 0


def order_type(name, indexes):
    @shardbus.define(name, shards=4, view=True, indexes=indexes)
    class Order:
        state: Summary

        async def place(self):
            self.state.total += 1

        def view(self) -> Summary:
            return self.state

    return Order


def compare(cases, rounds):
    """The cases take turns. Each must give ten rows."""
    times = {name: [] for name in cases}
    for _ in range(rounds):
        for name, run in cases.items():
            owner, began = f"u{random.randrange(OWNERS)}", time.perf_counter()
            assert len(run(owner)) == 10
            times[name].append(time.perf_counter() - began)
    first = statistics.median(next(iter(times.values())))
    for name, median in zip(times, map(statistics.median, times.values())):
        print(f"  {name}: {median * 1000:.2f} ms; the first takes {first / median:.2f} times that")


def prepare(cluster, node, sizes, fill):
    plain = cluster.worker(node, [order_type(name, []) for name in sizes])
    cluster.wait(types=list(sizes))
    for name, size in sizes.items():
        node.ask(name, "first", "place")
        fill(name, size)
    began = time.perf_counter()
    cluster.worker(node, [order_type(name, [("owner", "created")]) for name in sizes])
    plain.stop()
    waits = []

    def write_until_built():
        sent = time.perf_counter()
        node.ask("large", "first", "place")
        waits.append(time.perf_counter() - sent)
        return all(f"index.built node=a type={name}" in node.log() for name in sizes)

    wait_until(write_until_built, "the indexes are built", 1200)
    print(f"  built in {time.perf_counter() - began:.0f} s; writes meanwhile took "
          f"{statistics.median(waits) * 1000:.0f} ms, and at most {max(waits) * 1000:.0f}")


def beside_sql(node, url, latest, rounds):
    sys.path.insert(0, pypi.install("asyncpg==0.32.0"))
    import asyncpg

    def psql(text):
        return subprocess.check_output([program("psql"), "-XAtc", text, url]).splitlines()

    psql(SQL_INDEX)
    with asyncio.Runner() as runner:
        run = runner.get_loop().run_until_complete
        link = run(asyncpg.connect(url))
        compare({"Python client": latest, "asyncpg": lambda owner: [
            json.loads(view) for _, view in run(link.fetch(SQL, owner))]}, rounds)
        run(link.close())
    compare({"shardbusctl": lambda owner: node.ctl(
        "query", "large", "--where", f"owner={owner}", "--order-by", "created", "--descending",
        "--limit", "10").stdout.splitlines(),
        "psql": lambda owner: psql(SQL.replace("$1", f"'{owner}'"))}, 1 + rounds // 50)


def compare_writes(cluster, node, rounds):
    """Each round writes 1,000 entities of each type at once."""
    node.attach(sys.executable, __file__, "--work", node.address, ready=False)
    cluster.wait(types=list(WRITTEN))

    def seconds(name):
        began = time.perf_counter()
        for ask in [node.client.entity(name, str(n)).ask_future("place") for n in range(1000)]:
            ask.result()
        return time.perf_counter() - began

    wait_until(lambda: all(map(seconds, WRITTEN)) and node.log().count("index.built") == 2)
    times = [list(map(seconds, WRITTEN)) for _ in range(rounds)]
    medians = [statistics.median(column) for column in zip(*times)]
    for name, median in zip(WRITTEN, medians):
        print(f"  {name}: {1000 / median:.0f} writes/s, {medians[0] / median:.2f} of the first")


def measure(url, options):
    def fill(name, size):
        if url.startswith("sqlite:"):
            with sqlite3.connect(url.removeprefix("sqlite:")) as file:
                file.execute(FILL.format(size, "", "BLOB", name))
        else:
            subprocess.check_output(
                [program("psql"), "-Xc", FILL.format(size, "shardbus.", "bytea", name), url])

    def latest(owner, name="large"):
        return list(node.client.query(name, {"owner": owner}, order_by="created", descending=True,
                                      limit=10))

    print(url.partition(":")[0])
    with Cluster("--store", url, "--store-timeout", "60s", *PATIENT) as cluster:
        node, = cluster.start("a")
        compare_writes(cluster, node, 1 + options.rounds // 50)
        prepare(cluster, node, {"small": 10_000, "large": options.views}, fill)
        compare({f"{options.views} views": latest,
                 "10000 others": lambda owner: latest(owner, "small")}, options.rounds)
        if not url.startswith("sqlite:"):
            beside_sql(node, url, latest, options.rounds)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--views", type=int, default=1_000_000, help="at least 1000")
    parser.add_argument("--rounds", type=int, default=2000)
    parser.add_argument("--work", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.work:
        shardbus.Worker(options.work, [order_type(*one) for one in WRITTEN.items()]).run()
        return
    with tempfile.TemporaryDirectory() as folder, Postgres() as server:
        for url in (f"sqlite:{folder}/db", server.new_database()):
            measure(url, options)


if __name__ == "__main__":
    main()
