"""Reads from `--help` the defaults of 0.1.0 that would take long, or a fixed port, to observe.

The values must not change. The file is not frozen because the layout of the help may.
"""

import re
import sys

import pytest
from v0_1.harness import BIN, run

DEFAULTS = {
    "": "node=tcp://127.0.0.1:7400 timeout=5s",
    "drain": "deadline=60s",
    "apply": "deadline=60s",
    "bench throughput": "asks=1000000 clients=1 threads=1 shards=256 skew=uniform busy=0",
    "bench latency": "spacing=poisson seconds=5 rounds=1 nodes=3 entities=1000 payload=40",
    "bench memory": "nodes=3 seconds=5 clients=1000 entities=1000000",
    "bench gossip": "nodes=3 seconds=5",
    "bench handoff": "messages=1000000 moves=200 joins=20 nodes=3 shards=64 entities=1000 "
                     "window=256 frozen-clients=0 rate=50000 seed=1",
    "bench failover": "runs=20 nodes=3 entities=1000 window=32 signal=kill",
}


@pytest.mark.parametrize("command", DEFAULTS)
def test_shardbusctl(command):
    text = run(BIN / "shardbusctl", *command.split(), "--help").stdout
    entries = {entry.split()[0]: entry for entry in re.split(r"\n +--", text)}
    for flag, value in (pair.split("=") for pair in DEFAULTS[command].split()):
        assert re.search(rf"(=|\[|default ){re.escape(value)}([\])]|\s(?!-)|$)", entries[flag])


def test_python_module():
    assert "tcp://127.0.0.1:7400" in run(sys.executable, "-m", "shardbus", "--help").stdout
