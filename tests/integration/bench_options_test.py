"""Benchmarks compare like with like: both sides do the same work in their handlers."""

import pytest
from daemons import ctl, ctl_json

SMALL = ("bench", "throughput", "--layout", "processes", "--nodes", "1", "--asks", "500",
         "--entities", "20", "--rounds", "1")


@pytest.mark.parametrize("payload", ["16", "70000"])
def test_counting_handlers_return_every_count(payload):
    result = ctl_json(*SMALL, "--handler", "count", "--payload", payload)
    assert (result["handler"], result["replies"], result["out_of_order"]) == ("count", 500, 0)


def test_counting_is_not_compared_with_an_echo():
    done = ctl(*SMALL, "--handler", "count", "--floor")
    assert done.returncode == 2
    assert "only echoes" in done.stderr
