"""JSON fields of the benchmarks of 0.2.0, with runs too small to measure anything."""

import sys

import pytest

from .support import check_fields, offline

COMMANDS = {
    "throughput": "--layout processes --nodes 1 --transport tcp --handler count --asks 300",
    "curve": "--nodes 1 --rounds 1 --asks 300 --window 8 --payload 16 --route any",
    "io": "--messages 20 --keys 4 --shards 1,2 --rounds 1 --python {python}",
    "durable": "--store sqlite:{folder}/data.db --persistence events --entities 4 --in-flight 2 "
               "--seconds 0.3 --operation-ids",
    "hotkey": "--nodes 2 --clients 2 --rate 200 --hot-rate 100 --seconds 0.1 --copies 2 "
              "--rebuild-ms 10 --key k",
}


@pytest.mark.parametrize("name", COMMANDS)
def test_fields(name, tmp_path):
    flags = [word.format(python=sys.executable, folder=tmp_path) for word in COMMANDS[name].split()]
    check_fields(f"bench {name}", offline("bench", name, *flags))
