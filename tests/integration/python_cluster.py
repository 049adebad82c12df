"""Real nodes, each with a Python worker, for the python_* tests."""

import contextlib

from cluster import PATIENT, Cluster
from waiting import wait_until


class WorkerCluster(Cluster):
    """Starts with node a. `workers` has the latest worker of each node by its name."""

    def __init__(self, classes):
        super().__init__("--builtin-types", "false", *PATIENT)
        self.classes, self.workers = classes, {}

    def __enter__(self):
        with contextlib.ExitStack() as failure:
            failure.callback(self.close)
            self.add_worker(self.add("a"))
            failure.pop_all()
        return self

    def join(self, name):
        self.add_worker(self.add(name))
        self.wait()

    def add_worker(self, node):
        self.workers[node.name] = self.worker(node, self.classes)

    def command(self, *words):
        wait_until(lambda: self.ctl(*words).returncode == 0, " ".join(words))
