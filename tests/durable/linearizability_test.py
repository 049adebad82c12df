"""Porcupine, an independent checker, judges the history of durable `kv` entities under faults."""

import asyncio
import itertools
import json
import pathlib
import random
import subprocess
import time

import nemesis
import pytest
import shardbus
from daemons import SLOWER
from load import Load, is_transient
from nodes import SHORT_LEASE, SHORT_TIMEOUT

pytestmark = pytest.mark.full
KEYS = [f"register-{number}" for number in range(16)]
NEVER = 2**62


@pytest.fixture(scope="module")
def verdicts(tmp_path_factory):
    program = tmp_path_factory.mktemp("porcupine") / "checker"
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program], check=True,
                   cwd=pathlib.Path(__file__).with_name("porcupine"))
    return lambda history: json.loads(
        subprocess.check_output([program], input=json.dumps(history), text=True))


def operation(write, value, began, ended, key="key"):
    return {"key": key, "write": write, "value": value, "began": began, "ended": ended}


class Recorder:
    """Every write has its own value. A refused write is left out, so reading it is illegal."""

    def __init__(self):
        self._operations = []
        self._values = itertools.count(1)
        self.failures = 0

    async def step(self, client):
        await asyncio.sleep(random.uniform(0, 0.02))
        key, write = random.choice(KEYS), random.random() < 0.5
        value = next(self._values) if write else None
        began = time.monotonic_ns()
        try:
            # Short timeouts keep senders going during a fault; long ones catch late replies.
            reply = await client.entity("kv", key).ask(
                "set" if write else "get", value, SLOWER * random.choice([0.3] * 7 + [8]))
        except shardbus.ShardbusError as error:
            assert is_transient(error), error
            self.failures += 1
            if write and error.may_have_happened:
                self._operations.append(operation(True, value, began, NEVER, key))
            return False
        self._operations.append(
            operation(write, value if write else reply or 0, began, time.monotonic_ns(), key))
        return True

    def history(self):
        """An open write that nobody read can always be ordered last; it only slows the search."""
        read = {one["value"] for one in self._operations if not one["write"]}
        return [one for one in self._operations if one["ended"] != NEVER or one["value"] in read]


@pytest.mark.parametrize("verdict, history", [
    pytest.param("Ok", [(True, 1, 1, 6), (False, 0, 2, 3), (False, 1, 4, 5)], id="overlap"),
    pytest.param("Ok", [(True, 1, 1, NEVER), (True, 2, 2, 3), (False, 1, 4, 5)], id="late write"),
    pytest.param("Illegal", [(True, 1, 1, 2), (False, 0, 3, 4)], id="lost write"),
    pytest.param("Illegal", [(True, 1, 1, 2), (True, 2, 3, 4), (False, 1, 5, 6)], id="stale read"),
    pytest.param("Illegal", [(True, 1, 1, NEVER), (False, 1, 2, 3), (False, 0, 4, 5)],
                 id="uncommitted read")])
def test_checker_tells_good_histories_from_bad(verdicts, verdict, history):
    assert verdicts([operation(*one) for one in history]) == {"key": verdict}


def record(cluster, faults, steps):
    recorder = Recorder()
    with Load(cluster, recorder.step, senders=36) as load:
        nemesis.inject(cluster, load, faults, steps)
    history = recorder.history()
    (cluster.folder / "history.json").write_text(json.dumps(history))
    print(f"{len(history)} operations, {recorder.failures} errors")
    return history


def test_checker_rejects_a_cluster_without_persistence(start, verdicts):
    cluster = start(3, persistence="none", proxied=True)
    assert "Illegal" in verdicts(record(cluster, [nemesis.kill_node] * 6, 2000)).values()


@pytest.mark.parametrize("persistence, reads", [("state", "checked"), ("events", "leased")])
def test_register_is_linearizable_under_faults(start, verdicts, persistence, reads):
    cluster = start(3, *SHORT_LEASE, *SHORT_TIMEOUT, "--builtin-reads", reads,
                    persistence=persistence, proxied=True)
    history = record(cluster, nemesis.NODE_FAULTS * 2, 20_000)
    assert verdicts(history) == dict.fromkeys(KEYS, "Ok")
