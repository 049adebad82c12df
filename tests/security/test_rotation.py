"""Client and node keys are replaced under load, as the manual says, and no message is lost."""

import contextlib
import shutil
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from daemons import PATIENCE
from keyed import fixture_keys, reload  # noqa: F401
from raw_peer import wait_until

ONE = {"amount": 1}
RIGHTS = {"call": {"*": ["*"]}, "host": ["tally"], "monitor": True}
# No node is to be removed for being slow, and none is to run out of time while it leaves.
PATIENT = ("--failure-timeout", "20s", "--handoff-timeout", "20s", "--leave-timeout", "60s")


@shardbus.host("tally", shards=16)
class Tally:
    def __init__(self, ctx):
        self.total = 0

    def add(self, amount):
        self.total += amount

    def get(self):
        return self.total

    def save(self):
        return self.total

    def load(self, total):
        self.total = total


class Load(contextlib.AbstractContextManager):
    """Repeats `step` on a thread. An error ends it, and is raised by `advance` or at the end."""

    def __init__(self):
        self.steps = 0
        self._over = threading.Event()
        self._pool = ThreadPoolExecutor(1)
        self._running = self._pool.submit(self._run)

    def _run(self):
        while not self._over.is_set():
            self.step()
            self.steps += 1

    def advance(self, steps=2):
        """Two steps include one that begins after this call."""
        goal = self.steps + steps
        wait_until(lambda: self.steps >= goal or self._running.done(), "load", 2 * PATIENCE)
        if self._running.done():
            self._running.result()

    def __exit__(self, *_):
        self._over.set()
        self._pool.shutdown()
        self._running.result()


class PythonLoad(Load):
    """Tells and asks that each add 1. It restarts its client when `key` changes."""

    def __init__(self, keys, addresses, key, route, types):
        self.key, self.tells, self.asks = key, 0, 0
        self._connect = lambda key: shardbus.connect(
            addresses, timeout=PATIENCE, route=route, retry=shardbus.RetryPolicy(),
            **keys.client(key))
        self._targets = [(name, f"{route}-{number}") for name in types for number in range(8)]
        self._bus, self._used = self._connect(key), key
        super().__init__()

    def step(self):
        if self._used != self.key:
            self._bus.flush(PATIENCE)
            self._bus.close()
            self._used = self.key
            self._bus = self._connect(self._used)
        entities = [self._bus.entity(*target) for target in self._targets]
        for entity in entities:
            entity.tell("add", ONE)
        for asked in [entity.ask_future("add", ONE, PATIENCE) for entity in entities]:
            asked.result()
        self.tells += len(entities)
        self.asks += len(entities)

    def __exit__(self, *error):
        with self._bus as bus:
            super().__exit__(*error)
            bus.flush(PATIENCE)
            total = sum(bus.entity(*target).ask("get", timeout=PATIENCE)
                        for target in self._targets)
        print(f"Python: {self.tells} tells and {self.asks} asks sent, {total} handled")
        assert total == self.tells + self.asks > 0


class CppLoad(Load):
    """Runs of `shardbusctl bench`, which fails on any error, loss, duplicate or reordering."""

    def __init__(self, keys, addresses, key, *arguments):
        self.key, self.asks, self.tells = key, 0, 0
        self._bench = lambda: keys.ctl_json("--timeout", f"{PATIENCE}s", "bench", *arguments,
                                            node=",".join(addresses), key=self.key)
        super().__init__()

    def step(self):
        result = self._bench()
        assert result["replies"] == result["asks"] > 0 and not result["errors"], result
        self.asks += result["asks"]
        self.tells += result.get("tells", 0)

    def __exit__(self, *error):
        super().__exit__(*error)
        print(f"C++: {self.tells} tells and {self.asks} asks, all handled, in {self.steps} runs")


def start_worker(stack, keys, addresses, key):
    started = shardbus.Worker(addresses, [Tally], **keys.client(key)).start(PATIENCE)
    stack.callback(started.stop, PATIENCE)
    return started


def wait_for_tally(keys, addresses):
    done = keys.ctl("--timeout", f"{PATIENCE}s", "wait", "--type", "tally", node=addresses[0])
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("names", ["a", pytest.param("abc", marks=pytest.mark.full)])
def test_client_key_rotation_loses_no_message(keys, names):
    old, new = keys.admit("shop", **RIGHTS), keys.make("shop-new")
    with keys.cluster(*PATIENT, names=names) as nodes, contextlib.ExitStack() as workers:
        addresses = [node.address for node in nodes.values()]
        first = start_worker(workers, keys, addresses, old)
        wait_for_tally(keys, addresses)
        with contextlib.ExitStack() as stack:
            loads = [stack.enter_context(PythonLoad(keys, addresses, old, route,
                                                    ["counter", "tally"]))
                     for route in ("any", "owners")]
            loads.append(stack.enter_context(CppLoad(keys, addresses, old, "throughput", "--tells",
                                                     "--asks", "2000", "--entities", "20")))
            keys.change("shop", keys=[old, new])
            reload(*nodes.values())
            start_worker(workers, keys, addresses, new)
            first.stop(PATIENCE)
            for load in loads:
                load.key = new
            for load in loads:
                load.advance()
            keys.change("shop", keys=[new])
            reload(*nodes.values())
            for load in loads:
                load.advance()
        assert keys.ctl("status", node=addresses[0], key=old).returncode == 1


def restart(stack, keys, nodes, name, key):
    addresses = [node.address for node in nodes.values()]
    address = nodes[name].address
    nodes[name].send(signal.SIGTERM)
    assert nodes[name].wait(2 * PATIENCE) == 0, nodes[name].log()
    nodes[name] = stack.enter_context(keys.daemon(
        "--name", name, "--seeds", ",".join(one for one in addresses if one != address),
        "--min-members", "3", *PATIENT, key=key, listen=address)).ready()
    keys.wait_for_members(3, address)


@pytest.mark.full
def test_node_key_rotation_loses_no_message(keys):
    shop, old = keys.admit("shop", **RIGHTS), keys.node
    with keys.cluster(*PATIENT) as nodes, contextlib.ExitStack() as restarted:
        addresses = [node.address for node in nodes.values()]
        with contextlib.ExitStack() as stack:
            start_worker(stack, keys, addresses, shop)
            wait_for_tally(keys, addresses)
            loads = [stack.enter_context(PythonLoad(keys, addresses, shop, route,
                                                    ["counter", "tally"]))
                     for route in ("any", "owners")]
            stack.enter_context(CppLoad(keys, addresses, shop, "latency", "--rate", "500",
                                        "--seconds", "20", "--entities", "50"))
            wait_until(lambda: keys.inspect(nodes["a"], "entities", {"type": "echo"})["ids"],
                       "the C++ client runs, and knows only the old key")
            new = keys.admit_node("node-new")
            reload(*nodes.values())
            for name in "abc":
                restart(restarted, keys, nodes, name, new)
                for load in loads:
                    load.advance()
            keys.revoke_node(old)
            reload(*nodes.values())
            for load in loads:
                load.advance()
        keys.wait_for_members(3, addresses[0])
        with keys.peer(nodes["a"].fields["peer"], old, server=new) as former:
            former.is_cut()


def test_a_running_client_follows_a_node_to_its_new_key(keys):
    with keys.cluster(names="a") as nodes:
        address = nodes["a"].address
        with shardbus.connect(address, retry=shardbus.RetryPolicy(), **keys.client()) as bus:
            new = keys.admit_node("node-new")
            nodes["a"].send(signal.SIGTERM)
            nodes["a"].wait()
            with keys.daemon(key=new, listen=address) as node:
                node.ready()
                assert bus.entity("echo", "e").ask("echo", 1, PATIENCE) == 1


def test_a_changed_node_key_waits_for_a_restart(keys):
    with keys.daemon() as node:
        node.ready()
        shutil.copy(keys.make("node-new").secret_file, keys.node.secret_file)
        node.send(signal.SIGHUP)
        node.wait_for_log("security.restart_needed")
        with keys.peer(node.address) as peer:
            peer.call(1)
