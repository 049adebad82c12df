#!/usr/bin/env python3
"""Compares the rate of durable writes with and without one refused row in every 100 commits.

Starts a private PostgreSQL server with fsync on and one broker, from build/release/bin or
SHARDBUS_BIN_DIR. A closed loop adds to 1,000 counters, while turns with and without refusals
alternate. Prints JSON. `committing` is the share of the time spent in successful commits. If
`client_cores` is near 1, this script limits the rate. Exits with 1 if another call fails, a refusal
is not reported as one, or a stored total is wrong; slowness is only reported.
"""

import argparse
import collections
import json
import pathlib
import random
import re
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += map(str, (TESTS / "chaos", TESTS / "support", TESTS.parent / "bindings/python"))

import msgpack  # noqa: E402
from daemons import PATIENCE  # noqa: E402  (from the folders above)
from http_cluster import HTTP  # noqa: E402
from nodes import DurableCluster, DurableMember  # noqa: E402
from postgres import Postgres  # noqa: E402
from raw_peer import ASK, CREDIT, ERROR, GREETED, PING, PONG, REPLY, RawPeer, pack  # noqa: E402
from several import sql  # noqa: E402
from stored import Database  # noqa: E402

GOAL_RATIO, COMMITS_PER_REFUSAL, REFUSALS_PER_TURN = 0.8, 100, 2
NAMES = [b"id-%d" % number for number in range(1000)]
NODE = b""  # stands for an ask of the node's status
ONE = msgpack.packb({"amount": 1})
INVALID_ARGUMENT = 26
BATCH, POLL_SECONDS = 256, 0.02
# It holds in both kinds of turn, so that both pay for checking it.
CONSTRAINT = "ALTER TABLE shardbus.entities ADD CHECK (id NOT LIKE 'refused-%')"


class Bench:
    """Sends raw frames, because the Python client is too slow to saturate a node."""

    def __init__(self, node: DurableMember, peer: RawPeer, in_flight: int) -> None:
        self.node, self.peer, self.in_flight = node, peer, in_flight
        # The asks are so small that the credit for envelopes ends before that for bytes.
        self.credit, _ = peer.greet(max_batch=BATCH)["credit"]
        self.packer, self.unpacker = msgpack.Packer(), msgpack.Unpacker()
        self.open: dict[int, bytes] = {}
        self.urgent = list(NAMES)  # sent before further random ones
        self.totals: collections.Counter[bytes] = collections.Counter()
        self.failures: collections.Counter[str] = collections.Counter()
        self.sent = self.commits = self.refusals = self.refused = 0

    def ask(self, name: bytes) -> bytes:
        self.sent += 1
        self.open[self.sent] = name
        kind, method, payload = ("counter", "add", ONE) if name else ("$node", "status", b"\xc0")
        return self.packer.pack((ASK, GREETED, self.sent, kind, name, method, None, None,
                                 PATIENCE * 1000, 0, None, payload))

    def send(self) -> None:
        while room := min(self.in_flight - len(self.open), self.credit - self.sent, BATCH):
            names, self.urgent = self.urgent[:room], self.urgent[room:]
            names += random.choices(NAMES, k=room - len(names))
            self.peer.send(b"".join(map(self.ask, names)))

    def receive(self) -> None:
        self.unpacker.feed(self.peer.next_parts(2 * PATIENCE)[-1])
        for kind, _, correlation, *body in self.unpacker:
            if kind == REPLY:
                if name := self.open.pop(correlation):
                    self.totals[name] += 1
                else:
                    self.commits = msgpack.unpackb(body[0])["counters"]["commits"]
            elif kind == ERROR:
                bad = self.open.pop(correlation).startswith(b"refused-")
                if not bad:
                    self.failures[body[1]] += 1
                self.refused += bad and (body[0], body[-1]) == (INVALID_ARGUMENT, "row_refused")
            elif kind == CREDIT:
                self.credit = max(self.credit, body[0])
            elif kind == PING:
                self.peer.send(pack(PONG, 0, None))

    def load_until(self, commits: float) -> None:
        """The node's count includes the successful parts of a commit that it had to split."""
        next_poll = 0.0
        # After a failure, the commits may never come.
        while self.commits < commits and not self.failures:
            if time.monotonic() >= next_poll:
                self.urgent.append(NODE)
                next_poll = time.monotonic() + POLL_SECONDS
            self.send()
            self.receive()

    def sample(self) -> dict[str, float]:
        metrics = self.node.http("/metrics")[1]
        [committing] = re.findall(r"^shardbus_commit_seconds_sum\S* (\S+)$", metrics, re.M)
        return {"commits": self.commits, "committing": float(committing),
                "seconds": time.monotonic(), "cpu": time.process_time(),
                "writes": self.totals.total()}

    def turn(self, refusing: bool) -> dict[str, float]:
        """Lasts a number of commits, so that it includes the aftermath of its last refusal."""
        before = self.sample()
        for number in range(1, REFUSALS_PER_TURN + 1):
            if refusing:
                self.refusals += 1
                # With a new id each time, the row's shard and its place in the commit vary.
                self.urgent.append(b"refused-%d" % self.refusals)
            self.load_until(before["commits"] + number * COMMITS_PER_REFUSAL)
        return {name: value - before[name] for name, value in self.sample().items()}


def summary(turns: list[dict[str, float]]) -> dict:
    total = {name: sum(turn[name] for turn in turns) for name in turns[0]}
    return {"writes_per_s": round(total["writes"] / total["seconds"]),
            "by_turn": [round(turn["writes"] / turn["seconds"]) for turn in turns],
            "commits": total["commits"],
            "committing": round(total["committing"] / total["seconds"], 2),
            "client_cores": round(total["cpu"] / total["seconds"], 2)}


def wrong_totals(database: Database, totals: dict[bytes, int]) -> int:
    rows = sql(database, "SELECT encode(id, 'escape'), encode(state, 'hex') FROM shardbus.entities "
                         "JOIN shardbus.types USING (type) WHERE name <> '$releases'")
    stored = {name.encode(): msgpack.unpackb(bytes.fromhex(state)) for name, state in rows}
    return sum(stored.get(name) != totals.get(name) for name in {*stored, *totals})


def run(cluster: DurableCluster, options: argparse.Namespace) -> dict:
    turns: dict[bool, list[dict[str, float]]] = {False: [], True: []}
    cluster[1].read("counter", ["id-0"])  # waits until the tables exist
    sql(cluster.database, CONSTRAINT)
    with RawPeer(cluster[1].address) as peer:
        bench = Bench(cluster[1], peer, options.in_flight)
        bench.load_until(COMMITS_PER_REFUSAL)  # warms up
        end = time.monotonic() + options.seconds
        while not turns[True] or (time.monotonic() < end and not bench.failures):
            for refusing, taken in turns.items():
                taken.append(bench.turn(refusing))
        while bench.open:
            bench.receive()
    plain, refused = summary(turns[False]), summary(turns[True])
    return {**vars(options), "without_refusals": plain, "with_refusals": refused,
            "ratio": round(refused["writes_per_s"] / max(1, plain["writes_per_s"]), 3),
            "goal_ratio": GOAL_RATIO, "refusals": bench.refusals,
            "commits_per_refusal": round(refused["commits"] / bench.refusals, 1),
            "other_failures": bench.failures.total(), "other_errors": bench.failures,
            "wrong_refusals": bench.refusals - bench.refused,
            "wrong_totals": wrong_totals(cluster.database, bench.totals)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=25,
                        help="after which no further pair of turns begins (default 25)")
    parser.add_argument("--in-flight", type=int, default=1024, help="open writes (default 1024)")
    options = parser.parse_args()
    if options.seconds < 1 or not 100 <= options.in_flight <= 2048:  # more would wait for credit
        parser.error("use at least 1 second, and 100 to 2048 writes in flight")
    with Postgres({"fsync": "on"}) as server, tempfile.TemporaryDirectory() as logs, DurableCluster(
            1, logs, Database(server), HTTP, persistence="state") as cluster:
        figures = run(cluster, options)
    print(json.dumps(figures))
    return int(any(figures[name] for name in ("other_failures", "wrong_refusals", "wrong_totals")))


if __name__ == "__main__":
    sys.exit(main())
