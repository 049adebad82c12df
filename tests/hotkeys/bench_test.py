"""`shardbusctl bench hotkey`, and `keys` on a large file. Asserts on counts, never on speed."""

import json
import subprocess

import pytest
from daemons import BIN, ctl, ctl_json, environment


def rows_of(result):
    assert result["errors"] == 0
    for row in result["rebuilds"]:
        assert row["rebuilds_shared"] == 1
        assert row["rebuilds_per_client"] <= result["clients"]
    return {(row["remedy"], row["copies"]): row for row in result["rows"]}


@pytest.mark.full
def test_small_run():
    result = ctl_json("bench", "hotkey", "--nodes", "4", "--clients", "4", "--rate", "2100",
                      "--hot-rate", "1900", "--seconds", "0.3", "--copies", "2,4", "--rebuild-ms",
                      "200")
    rows = rows_of(result)
    assert rows["none", 1]["busiest_share"] > 0.9
    assert (rows["split", 2]["hot_nodes"], rows["split", 4]["hot_nodes"]) == (2, 4)
    assert 0.25 <= rows["split", 4]["busiest_share"] < 0.3
    assert sum(rows["cache", 1]["delivered"].values()) < rows["cache", 1]["reads"] / 4
    assert result["rebuilds"][0]["rebuilds_without"] > 1


def test_small_mistakes():
    assert ctl("bench", "hotkey", "--rate", "10").returncode == 2
    assert ctl("bench", "hotkey", "--copies", "2,0").returncode == 2


@pytest.mark.full
def test_ten_nodes():
    done = subprocess.run([BIN / "shardbusctl", "--json", "bench", "hotkey"], capture_output=True,
                          text=True, check=True, env=environment())
    rows = rows_of(json.loads(done.stdout))
    assert rows["split", 8]["hot_nodes"] == 8
    assert rows["split", 8]["busiest_share"] <= 0.14
    assert rows["cache", 1]["hot_delivered_per_s"] <= 45


@pytest.mark.full
def test_ten_million_keys():
    with subprocess.Popen(["seq", "10000000"], stdout=subprocess.PIPE) as numbers:
        report = json.loads(ctl("--json", "keys", "-", stdin=numbers.stdout).stdout)
    assert report["keys"] == report["traffic"] == 10_000_000
