"""`bench throughput --floor` compares with bare ZeroMQ, over the same transport."""

import json
import shutil
import subprocess

import pytest
from daemons import BIN, ctl_json, environment

SMALL = ("bench", "throughput", "--layout", "processes", "--nodes", "1", "--asks", "500",
         "--entities", "20", "--rounds", "1")


def test_bench_throughput_is_held_against_bare_zeromq():
    result = ctl_json("bench", "throughput", "--asks", "5000", "--entities", "50", "--window", "32",
                      "--layout", "processes", "--rounds", "2", "--floor")
    assert result["asks"] == result["replies"] == 10000 and result["rounds"] == 2
    assert result["asks_per_s"] * result["wall_ms"] / 1000 == pytest.approx(5000, rel=0.02)
    for name in ("rate", "cpu", "p50", "p99"):
        ratio = f"{name}_ratio_to_floor"
        both = result[f"{ratio}_min"], result[f"{ratio}_max"]
        assert 0 < both[0] <= both[1] and result[ratio] == pytest.approx(sum(both) / 2, abs=0.002)
    assert result["floor_asks_per_s"] > 0 and result["floor_cpu_us"] > 0


@pytest.mark.parametrize("flags, transport", [((), "tcp"), (("--transport", "unix"), "unix")])
def test_both_sides_use_the_same_transport(flags, transport, tmp_path):
    # shardbusctl starts the programs beside it; these record their arguments first.
    shutil.copy(BIN / "shardbusctl", tmp_path)
    for name in ("shardbusd", "shardbus-floor"):
        wrapper = tmp_path / name
        wrapper.write_text(f'#!/bin/sh\necho "$@" > "$0.args"\nexec "{BIN / name}" "$@"\n')
        wrapper.chmod(0o755)
    output = subprocess.check_output(
        [tmp_path / "shardbusctl", "--json", *SMALL, "--floor", *flags], env=environment())
    assert json.loads(output)["transport"] == transport
    unix = transport == "unix"
    assert f"--unix-sockets={json.dumps(unix)}" in (tmp_path / "shardbusd.args").read_text()
    assert ("--unix" in (tmp_path / "shardbus-floor.args").read_text()) == unix
