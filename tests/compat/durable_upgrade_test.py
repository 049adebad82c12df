"""Upgrades a durable cluster of three brokers from a release to the current build, under load.

Two workers and two clients of the released Python package stay attached from start to end, and
know all three brokers. The clients repeat a failed write under its operation id until it is
acknowledged. Afterwards all brokers are killed, and a new one must find each write exactly once.
"""

import concurrent.futures
import contextlib
import subprocess
import sys
import threading
import time

import pytest
import released
from ports import free_address
from postgres import program as postgres_program
from v0_1.harness import PATIENCE, SHARDBUSD, background, start_broker, wait_until
from v0_2.support import HERE

NAMES = "abc"
IDS = 20  # per client
TYPES = ("--type", "journal", "--type", "account", "--type", "counter")


@pytest.fixture
def shardbus(release):
    """A process can import only one release, so select the cases of one with -k."""
    return released.import_package(release)


class Load:
    """Writes in rounds to journals in the workers and to counters in the brokers.

    Each journal passes its write on to an account, through the outbox.
    """

    def __init__(self, shardbus, client, name):
        self.shardbus, self.client = shardbus, client
        self.ids = [f"{name}-{n}" for n in range(IDS)]
        self.rounds = self.repeats = 0

    def run(self, stop):
        while not stop.is_set():
            calls = (("journal", "append", self.rounds), ("counter", "add", {"amount": 1}))
            self.write([(kind, one, *call) for kind, *call in calls for one in self.ids])
            self.rounds += 1

    def write(self, writes):
        deadline = time.monotonic() + 2 * PATIENCE
        while writes:
            asks = [self.client.entity(kind, entity_id).ask_future(
                method, payload, timeout=10, operation=f"round-{self.rounds}")
                for kind, entity_id, method, payload in writes]
            failed = []
            for write, ask in zip(writes, asks, strict=True):
                if (error := ask.exception(PATIENCE)) is None:
                    assert ask.result() == self.rounds + 1, f"{write}: a lost or repeated write"
                    continue
                transient = error.retry != "no" or isinstance(error, self.shardbus.Stopped)
                assert transient and time.monotonic() < deadline, f"{write}: {error}"
                failed.append(write)
            self.repeats += len(writes := failed)

    def audit(self, client):
        def get(kind, entity_id):
            return client.entity(kind, entity_id).ask("get", timeout=PATIENCE)

        for entity_id in self.ids:
            assert get("journal", entity_id) == list(range(self.rounds)), entity_id
            assert get("counter", entity_id) == self.rounds, entity_id
            assert get("account", entity_id) == [self.rounds, self.rounds], entity_id


@contextlib.contextmanager
def running(loads):
    """Keeps the loads running. Yields a function that waits until each has done further rounds."""
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(loads)) as pool:
        tasks = [pool.submit(load.run, stop) for load in loads]

        def wait_for_rounds():
            for load, task in zip(loads, tasks, strict=True):
                goal = load.rounds + 5
                wait_until(lambda load=load, task=task, goal=goal:
                           load.rounds >= goal or task.done(), "the load to make progress")

        try:
            yield wait_for_rounds
        finally:
            stop.set()
            for task in tasks:
                task.result()


def wait_for_shards_on(name, broker):
    def owners():
        return {row[1] for row in broker.ctl("shards", "--type", "counter")[0]["shards"]}

    broker.ctl("wait", "--members", len(NAMES), *TYPES)
    wait_until(lambda: name in owners(), f"{name} to own shards")


def move_counters_to(name, broker, loads):
    """Forces handoffs to an upgraded broker: a cluster of mixed versions does not rebalance."""
    broker.ctl("wait", "--members", len(NAMES), *TYPES)
    for shard in {load.shardbus.shard_of(one.encode(), 256)
                  for load in loads for one in load.ids[:4]}:
        broker.ctl("move", f"counter:{shard}", name)


def wait_for_empty_outboxes(broker):
    def empty():
        types = broker.ctl("store", "status")["types"]
        return types and not any(one["outbox"] for one in types)

    wait_until(empty, "the outboxes to empty")
    assert broker.ctl("dead-letters")["dead_letters"] == []


# The oldest broker coordinates, so the order decides when and how often that role moves.
@pytest.mark.parametrize(("release", "order", "schema"), [
    ("0.2.0", "abc", 2), ("0.2.0", "cba", 1), ("0.3.0", "abc", 4), ("0.3.0", "cba", 4)])
def test_every_acknowledged_write_is_stored_once(shardbus, release, new_database, order, schema):
    url = new_database()
    if schema == 1:  # 0.2.0 migrates it to 2, and the first new broker to 3
        steps = ["tables", "common", "leases", "commit", "commit_one", "reads", "remembered",
                 "cleanup", "plans"]
        folder = released.source(release) / "lib/store/postgresql"
        files = [f"--file={folder / step}.sql" for step in steps]
        subprocess.run([postgres_program("psql"), "-Xq1", "-vON_ERROR_STOP=1", *files, url],
                       check=True)
    addresses = {name: free_address() for name in NAMES}
    seeds = ",".join(addresses.values())
    flags = ("--store", url, "--builtin-persistence", "state", "--seeds", seeds,
             "--leave-timeout", f"{PATIENCE}s")
    with contextlib.ExitStack() as stack:
        def start(name, program):
            return stack.enter_context(
                start_broker(name, *flags, program=program, listen=addresses[name]))

        brokers = {name: start(name, released.shardbusd(release)) for name in NAMES}
        brokers["a"].ctl("wait", "--members", len(NAMES))
        workers = [stack.enter_context(background(
            sys.executable, "-m", "shardbus", "worker", "entities:Journal", "entities:Account",
            cwd=HERE, env={"PYTHONPATH": released.package(release), "SHARDBUS_NODE": seeds}))
            for _ in range(2)]
        wait_for_shards_on("c", brokers["a"])
        loads = [Load(shardbus, stack.enter_context(
            shardbus.connect(seeds, route=route, timeout=PATIENCE)), route)
            for route in ("any", "owners")]
        with running(loads) as wait_for_rounds:
            wait_for_rounds()
            for name in order:
                brokers[name].process.terminate()
                assert brokers[name].process.wait(2 * PATIENCE) == 0
                brokers[name] = start(name, SHARDBUSD)
                if name != order[-1]:
                    move_counters_to(name, brokers[name], loads)
                wait_for_shards_on(name, brokers[name])
                wait_for_rounds()
            for name in order if release == "0.3.0" else ():  # and back, on the migrated schema
                brokers[name].process.terminate()
                assert brokers[name].process.wait(2 * PATIENCE) == 0
                brokers[name] = start(name, released.shardbusd(release))
                brokers[name].ctl("wait", "--members", len(NAMES), *TYPES)
                wait_for_rounds()
        for broker in brokers.values():
            broker.process.kill()
            broker.process.wait()
        last = start("a", SHARDBUSD)
        last.ctl("wait", *TYPES)
        wait_for_empty_outboxes(last)
        for load in loads:
            load.audit(load.client)
        assert [worker.poll() for worker in workers] == [None, None]
    print(sum(2 * load.rounds * IDS for load in loads), "writes checked;",
          sum(load.repeats for load in loads), "attempts were repeated")


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
def test_a_repeat_is_recognised_by_a_broker_of_the_other_version(shardbus, release, new_database):
    addresses = {"old": free_address(), "new": free_address()}
    seeds = ",".join(addresses.values())
    flags = ("--store", new_database(), "--builtin-persistence", "state", "--seeds", seeds)
    programs = {"old": released.shardbusd(release), "new": SHARDBUSD}
    with contextlib.ExitStack() as stack:
        brokers = [stack.enter_context(start_broker(name, *flags, program=programs[name],
                                                    listen=addresses[name])) for name in programs]
        brokers[1].ctl("wait", "--members", 2, "--type", "counter")
        counter = stack.enter_context(
            shardbus.connect(seeds, timeout=PATIENCE)).entity("counter", "c")
        shard = shardbus.shard_of(b"c", 256)
        for count, name in enumerate(["new", "old", "new"], 1):
            brokers[1].ctl("move", f"counter:{shard}", name)
            wait_until(lambda name=name: brokers[1].ctl("where", "counter", "c")["owner"] == name,
                       f"the shard to reach {name}")
            for step in range(1, count + 1):
                assert counter.ask("add", {"amount": 1, "by": "ann"}, PATIENCE, f"{step}") == step
