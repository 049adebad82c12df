"""Benchmarks compare like with like: one transport on both sides, and the same handler work."""

import json
import shutil
import subprocess

import pytest
from daemons import BIN, ctl, ctl_json, environment

SMALL = ("bench", "throughput", "--layout", "processes", "--nodes", "1", "--asks", "500",
         "--entities", "20", "--rounds", "1")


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


@pytest.mark.parametrize("payload", ["16", "70000"])
def test_counting_handlers_return_every_count(payload):
    result = ctl_json(*SMALL, "--handler", "count", "--payload", payload)
    assert (result["handler"], result["replies"], result["out_of_order"]) == ("count", 500, 0)


def test_counting_is_not_compared_with_an_echo():
    done = ctl(*SMALL, "--handler", "count", "--floor")
    assert done.returncode == 2
    assert "only echoes" in done.stderr
