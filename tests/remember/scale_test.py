"""Many ids and many shards. `pytest -s` shows the times."""

import resource
import time

import pytest
from durable_cluster import Cluster
from raw_peer import wait_until
from restart_test import activate
from rooms import rooms

pytestmark = pytest.mark.full
IDS = [b"id-%d" % number for number in range(100_000)]


def crash_and_return(cluster, type_name, ids=IDS):
    count = len(cluster.alive)
    if count > 1:
        cluster.ctl("wait", "--members", str(count))
    for start in range(0, len(ids), 2000):
        activate(cluster, type_name, ids[start:start + 2000])
    cluster.wait_remembered()
    cluster.stop()
    began = time.monotonic()
    control = cluster.start(count).bus.control()
    wait_until(lambda: sum(node.types[type_name].active for node in control.stats()
                           if type_name in node.types) >= len(ids), "all return", 180)
    print(f"{len(ids)} ids on {count} node(s) returned in {time.monotonic() - began:.1f} s")
    cluster.wait_active(type_name, ids)


def test_100000_ids_return_after_a_full_sigkill(store):
    with Cluster(store) as cluster:
        crash_and_return(cluster.start(1 if store[-1].startswith("sqlite:") else 3), "counter")


def test_65536_shards_with_256_descriptors(files):
    with Cluster([*files, "--remember-fsync", "never"], rooms(shards=65536)) as cluster:
        resource.prlimit(cluster.start().node.process.pid, resource.RLIMIT_NOFILE, (256, 256))
        crash_and_return(cluster, "room", IDS[:10_000])
