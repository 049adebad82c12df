"""What grows, and what is looked at."""

from typing import NamedTuple

BOTH = ("inprocess", "processes")
ASKS = 400_000  # per round: half a second or so
MESSAGE_BYTES = 2_000_000_000  # the same for large messages


class Sweep(NamedTuple):
    title: str
    axis: str
    option: str
    values: tuple
    layouts: tuple = BOTH
    others: dict = {}


class Figure(NamedTuple):
    key: str
    title: str
    better: int  # 1: more is better; -1: less; 0: it is expected to grow


SWEEPS = {
    "window": Sweep("Asks in flight", "asks in flight per sender", "--window",
                    tuple(4**i for i in range(8))),
    "entities": Sweep("Entities", "entities", "--entities", (1000, 10_000, 100_000, 1_000_000)),
    "payload": Sweep("Payload", "bytes per ask and reply", "--payload",
                     (16, 256, 2048, 16_384, 131_072, 1_044_480),
                     others={"--window": 16}),  # a link holds 256 MiB of answers
    "nodes": Sweep("Nodes", "nodes", "--nodes", (1, 2, 3, 5)),
    "workers": Sweep("Workers", "handler threads per node", "--workers", (1, 2)),
    "shards": Sweep("Shards", "shards of the entity type", "--shards",
                    (16, 64, 256, 1024, 4096, 16_384), ("inprocess",)),
    "clients": Sweep("Clients", "clients of one node, each with 16 asks in flight", "--clients",
                     (1, 10, 100, 1000), ("processes",),
                     {"--window": 16, "--nodes": 1}),
}

FIGURES = (
    Figure("asks_per_s", "asks per second", 1),
    Figure("cpu_us_per_ask", "CPU per ask, us", -1),
    Figure("p99_us", "p99, us", -1),
    Figure("rss_mb", "resident memory of all, MB", 0),
)
BEND = 1.3


def commands(sweep, layout, rounds):
    """Each value with the arguments that measure it, for about half a second per round."""
    for value in sweep.values:
        options = {"--window": 1024, "--payload": 40} | sweep.others | {sweep.option: value}
        in_flight = options["--window"] * options.get("--clients", 1)
        asks = min(4000 * in_flight, ASKS, MESSAGE_BYTES // options["--payload"])
        yield value, ["--layout", layout, "--asks", str(max(asks, 5000)), "--rounds", str(rounds),
                      *(str(word) for option in options.items() for word in option)]


def bends(points):
    """Where a figure is worse than at the point before, by more than noise explains."""
    for before, after in zip(points, points[1:]):
        for figure in FIGURES:
            old, new = before["result"][figure.key], after["result"][figure.key]
            worse = {1: old / new, -1: new / old, 0: 0}[figure.better]
            # Latency grows with what is in flight: then only growth beyond that is a bend.
            steps = after["value"] / before["value"] if figure.key == "p99_us" else 1
            if worse > BEND * steps:
                yield (f"{figure.title}: {old:g} at {before['value']}, "
                       f"{new:g} at {after['value']}")
