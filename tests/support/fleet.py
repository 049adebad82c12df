"""A cluster whose workers come and go, as the admin method `workers` shows them."""

import msgpack
from cluster import Cluster
from waiting import wait_until


class Fleet(Cluster):
    def __init__(self, *flags, **options):
        super().__init__("--builtin-types", "false", *flags, fixed=True, **options)

    def workers(self):
        """Returns the row of each worker by process id, with the name of its `node`."""
        return {int(row["id"].rpartition(":")[2]): {**row, "node": node.name}
                for node in self.alive for row in node.admin("workers")["workers"]}

    def shares(self, type_name):
        return {pid: hosted["shards"] for pid, row in self.workers().items()
                for hosted in row["types"] if hosted["type"] == type_name}

    def wait_even(self, type_name, workers, shards):
        """Waits until just these workers have all shards, each within 10% of the mean."""
        pids, mean, seen = {one.process.pid for one in workers}, shards / len(workers), {}

        def even():
            shares = seen["even shares"] = self.shares(type_name)
            return (shares.keys() == pids and sum(shares.values()) == shards
                    and all(abs(share - mean) <= mean / 10 for share in shares.values()))

        wait_until(even, seen)

    def waiting(self):
        return [row for node in self.alive for row in node.admin("workers")["waiting"]]

    def stored(self, method, payload=None):
        return msgpack.unpackb(self.admin(f"store_{method}", payload)["data"])

    def stored_state(self, type_name, entity):
        return self.stored("state", {"type": type_name, "id": entity.encode(), "limit": 1})

    def dead_letters(self):
        return self.stored("dead_letters", {"after": 0, "limit": 100})

    def wait_outboxes_empty(self):
        wait_until(lambda: not any(row["outbox"] for row in self.stored("types")),
                   "every stored tell is delivered")


def stop(worker):
    worker.terminate()
    assert worker.wait() == 0, worker.log()
