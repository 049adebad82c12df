"""A broker, and the model types in one language, for histories that are played together."""

import contextlib
import itertools
import threading

import msgpack
import shardbus
from daemons import Daemon
from ports import free_address
from processes import PATIENT
from runners import PATIENCE, Runner, embeds_node
from waiting import wait_until

from .encoding import RECEIVER, type_spec


class Deployment(contextlib.ExitStack):
    """Each history has a thread, and all of them meet at each disruption."""

    def __init__(self, language, histories, folder, store, patience):
        super().__init__()
        self.patience, self._language, self._folder = patience, language, folder
        options = dict.fromkeys(history.options for history in histories)
        self.types = {one: f"model{number}" for number, one in enumerate(options)}
        self._place = {"cluster": folder.name, "store": store or f"sqlite:{folder}/store.db"}
        self._disruptions = iter(histories[0].completed().disruptions)
        self._release = 1
        self._labels = (f"host{number}" for number in itertools.count())
        self._worker, self._moving, self._claims = next(self._labels), (), {}
        self._queries = threading.Semaphore(8)  # a node refuses too many at once
        self.before = threading.Barrier(len(histories), self._claims.clear)
        self.during = threading.Barrier(len(histories), self._disrupt)
        self.after = threading.Barrier(len(histories), lambda: list(self._moving))

    def start(self):
        self._nodes = self.enter_context(contextlib.ExitStack())  # they outlive the client
        self._start_node(free_address())
        self.client = self.enter_context(shardbus.connect(self._node.address, timeout=PATIENCE))
        self._start_runner()

    def _start_node(self, address, *seeds):
        flags = [f"--{name}={value}" for name, value in self._place.items()]
        flags += ["--ping-interval=15s", f"--leave-timeout={PATIENCE}s", *PATIENT, *seeds]
        self._node = self._nodes.enter_context(Daemon(*flags, listen=address)).ready()

    def _start_runner(self):
        with open(self._folder / "runner.log", "a") as log:
            self.runner = self.enter_context(Runner(self._language, log))
        assert self._host().result(PATIENCE) == {}

    def _host(self):
        specs = [type_spec(name, options, self._release) for options, name in self.types.items()]
        return self.runner.start("host", worker=self._worker, node_name=self._worker,
                                 addresses=[self._node.address], timeout_ms=PATIENCE * 1000,
                                 model=[*specs, type_spec(RECEIVER, ())], **self._place)

    def _move(self):
        """Yields once shards are on their way, since that ends only when the handlers do."""
        old, self._worker = self._worker, next(self._labels)
        hosted = self._host()
        if embeds_node(self._language):
            wait_until(lambda: hosted.done() or self._has_open_moves(), "a move")
            yield
        assert hosted.result(PATIENCE) == {}, f"the new worker: {hosted.result()}"
        stopped = self.runner.start("stop", worker=old, timeout_ms=PATIENCE * 1000)
        yield
        assert stopped.result(PATIENCE) == {}, f"the old worker: {stopped.result()}"

    def _has_open_moves(self):
        """Only the coordinator knows, and after a restart that is no longer the broker."""
        coordinator = self._ask_node("status")["coordinator"]
        return coordinator and self._ask_node("status", node=coordinator)["moves_open"]

    def _restart(self):
        """Yields once the broker is stopping, since that too ends only when the handlers do."""
        seeds = [f"--seeds={one['front']}" for one in self._ask_node("members") if not one["self"]]
        self._node.terminate()
        self._node.wait_for_log("daemon.signal")
        yield
        assert self._node.wait(PATIENCE) == 0, self._node.log()
        self._start_node(self._node.address, *seeds)
        if not embeds_node(self._language):
            wait_until(lambda: self._ask_node("workers")["workers"], "the worker is back")

    def _disrupt(self):
        if (disruption := next(self._disruptions)) != "kill":
            self._release = {"roll_out": 2, "roll_back": 1}.get(disruption, self._release)
            self._moving = self._restart() if disruption == "restart" else self._move()
            next(self._moving)
            return
        self.runner.kill()
        if not embeds_node(self._language):
            wait_until(lambda: not self._ask_node("workers")["workers"], "the worker is gone")
        self._start_runner()

    def claim(self, type_name, claimant):
        """Under a limit, only one handler of a type waits for a disruption."""
        return self._claims.setdefault(type_name, claimant) == claimant

    def _ask_node(self, method, payload=None, node=""):
        return self.client.entity("$node", node).ask(method, payload, PATIENCE)

    def _read_store(self, method, query):
        with self._queries:
            return msgpack.unpackb(self._ask_node(method, query)["data"])

    def row(self, type_name, entity_id):
        return self._read_store("store_state", {"type": type_name, "id": entity_id, "limit": 1000})

    def ids(self, type_name):
        with self._queries:
            return set(self.client.stored_ids(type_name, timeout=PATIENCE))

    def views(self, type_name):
        with self._queries:
            return {row.id: row.view for row in self.client.query(type_name, timeout=PATIENCE)}

    def waiting(self, type_name):
        """Only the node that hosts the type knows what waits for a release."""
        node = self._worker if embeds_node(self._language) else ""
        with self._queries:
            return self._ask_node("releases", {"type": type_name}, node)["types"][0]["waiting"]

    def dead_letters(self):
        return self._read_store("store_dead_letters", {"after": 0, "limit": 10})
