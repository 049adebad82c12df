"""The last workers of a type stop at a seeded moment after their nodes have sent them away."""

import collections
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres

PATIENCE = 60
SEEDS = range(first := int(os.environ.get("SHARDBUS_SEED", "1")), first + 20)
TELLS = 400


@pytest.fixture(scope="module")
def server():
    with Postgres({"fsync": "off"}) as started:
        yield started


@dataclass
class Count:
    count: int = 0


def log_type(declare, seen, hurry):
    @declare("log", shards=6)
    class Log:
        state: Count

        def __init__(self, ctx):
            self.ctx = ctx

        def put(self, number: int):
            hurry.wait(0.1)
            seen[self.ctx.id].append((number, self.state.count))
            self.state.count += 1

    return Log


def stop_after_drain(worker, delay, hurry):
    """Returns the function that waits for that moment, and stops the worker."""
    drained, protocol = threading.Event(), worker._protocol
    usual = protocol.session_drained
    protocol.session_drained = lambda closing: (usual(closing), drained.set())

    def stop():
        assert drained.wait(PATIENCE)
        time.sleep(delay)
        hurry.set()
        return worker.stop(600)

    return stop


@pytest.mark.parametrize("seed", SEEDS)
def test_they_finish_the_backlog_in_order(server, seed):
    draw, seen, hurry = random.Random(seed), collections.defaultdict(list), threading.Event()
    log = log_type(draw.choice([shardbus.host, shardbus.define]), seen, hurry)
    flags = ("--builtin-types=false", "--leave-timeout=600s", "--handoff-timeout=2s", *PATIENT)
    with ThreadPoolExecutor() as pool, Cluster(*flags, "--store", server.new_database()) as site:
        leavers = site.start(*draw.choice(["a", "a", "ab"]))
        stays = site.define("c", listen=f"tcp://127.0.0.1:{free_port()}")
        stops = []
        for node in leavers:
            for _ in range(draw.choice([1, 1, 2])):
                known = [node.address, stays.address][:draw.choice([1, 2, 2])]
                worker = site.enter_context(shardbus.Worker(known, [log]))
                stops.append(stop_after_drain(worker, draw.choice([0, 0, 0.003, 0.02, 0.1]), hurry))
        stays.start()
        site.wait(types=["log"])
        client, ids = stays.client, [str(one) for one in range(draw.choice([1, 8]))]
        for number in range(TELLS):
            for one in ids:
                client.entity("log", one).tell("put", {"number": number})
        client.flush(PATIENCE)
        stopped = [pool.submit(stop) for stop in stops]
        for node in leavers:
            node.daemon.terminate()
        assert not any(one.result(PATIENCE).cut_work for one in stopped)
        assert {one: len(seen[one]) for one in ids} == dict.fromkeys(ids, TELLS)
        assert all(seen[one] == [(number, number) for number in range(TELLS)] for one in ids)
        assert {node.wait_ended(PATIENCE) for node in leavers} == {0}
