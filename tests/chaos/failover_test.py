"""200 kills under load. Stalls are checked on virtual time, by tests/sim/failover_test.cpp."""

import json
import subprocess

import pytest
from daemons import BIN, environment


@pytest.mark.full
def test_no_ask_waits_for_its_deadline_in_200_kills():
    done = subprocess.run([BIN / "shardbusctl", "--json", "bench", "failover", "--runs", "200",
                           "--entities", "100"], capture_output=True, text=True, check=False,
                          env=environment())
    assert done.returncode == 0, done.stderr
    figures = json.loads(done.stdout)
    print("note:", figures)
    assert figures["runs"] == 200 and figures["unknown_outcome"] > 0
    assert figures["unanswered"] == figures["lost_acknowledged"] == 0
    assert not {"timeout", "expired"} & set(figures["other_errors"])
