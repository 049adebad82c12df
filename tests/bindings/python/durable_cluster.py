"""Real brokers and workers that a test kills and restarts on the same stored data."""

import contextlib
import pathlib
import signal
import sys

import cluster
import shardbus
from daemons import PATIENCE
from waiting import wait_until


class Cluster(cluster.Cluster):
    """`node` is the newest broker, `worker` runs `classes` for it, and `bus` is its client."""

    def __init__(self, flags, classes=()):
        super().__init__(*flags)
        self.classes = classes

    def start(self, count=1):
        for _ in range(count):
            self.node = self.add(f"n{len(self.nodes)}").daemon
            if self.classes:
                self.add_worker()
        self.connect()
        return self

    def seeds_of(self, node):
        """The newest broker, because tests kill the older ones."""
        return [other.address for other in self.others(node)][-1:]

    def connect(self):
        self.bus = self.enter_context(shardbus.connect(self.node.address, timeout=PATIENCE))

    def add_worker(self):
        self.worker = self.enter_context(shardbus.Worker(self.node.address, self.classes))

    def worker_process(self, cls):
        folder = pathlib.Path(sys.modules[cls.__module__].__file__).parent
        worker = self.spawn(sys.executable, "-Bm", "shardbus", "--connect", self.node.address,
                            "worker", f"{cls.__module__}:{cls.__name__}", cwd=folder, ready=False)
        self.ctl("wait", "--type", cls.__shardbus_type__.name)
        return worker.process

    def stop(self, how=signal.SIGKILL):
        for node in self.alive:
            node.send(how, helpers=False)
        for node in self.alive:
            node.wait_ended()
        self.close()

    def restart(self, how=signal.SIGKILL):
        self.stop(how)
        return self.start()

    def ask(self, type_name, entity_id, method, payload=None, **options):
        return self.bus.entity(type_name, entity_id).ask(method, payload, PATIENCE, **options)

    def ctl(self, *words):
        return self[self.node.name].ctl_json(*words)

    def active(self, type_name):
        """Returns the sorted ids, with repeats, or None while a member does not answer."""
        ids, after = [], None
        with contextlib.suppress(shardbus.ShardbusError):
            while True:
                page = self.bus.control().entities(type_name, after)
                ids += [entity.id for entity in page.entities]
                if (after := page.next) is None:
                    return ids
        return None

    def wait_active(self, type_name, ids):
        wait_until(lambda: self.active(type_name) == sorted(ids), f"{len(ids)} are active")

    def counter(self, name):
        return sum(node.counters.get(name, 0) for node in self.bus.control().stats())

    def wait_remembered(self):
        wait_until(lambda: self.counter("remember_queue") == 0, "the ids are stored")
