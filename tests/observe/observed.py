"""Clusters with HTTP endpoints, and what they show."""

import contextlib
import json
import sys
import urllib.error
import urllib.request

from cluster import Cluster
from daemons import PATIENCE, SOURCE, Process, environment
from http_cluster import HTTP
from prometheus_client.parser import text_string_to_metric_families


@contextlib.contextmanager
def cluster(size, *arguments):
    """Gives the daemons n0, n1 and so on."""
    flags = (*HTTP, "--min-members", str(size), *arguments)
    with Cluster(*flags, fixed=True) as nodes:
        yield [node.daemon for node in nodes.start(*(f"n{index}" for index in range(size)))]


@contextlib.contextmanager
def worker(node, name):
    """Hosts the type `name` of hops.py at this node."""
    command = [sys.executable, SOURCE / "tests/observe/hops.py", node.address, name]
    env = environment(PYTHONPATH=str(SOURCE / "bindings/python"))
    with Process(*command, env=env) as process:
        process.line()
        yield


def fetch(node, path, **request):
    """Gives the status and the body."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(node.fields["http"] + path, **request),
                         timeout=PATIENCE) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def api(node, query):
    status, body = fetch(node, "/api/" + query)
    assert status == 200, body
    return json.loads(body)


def scrape(node):
    """Gives a function that sums the samples of a name with the given labels."""
    status, body = fetch(node, "/metrics")
    assert status == 200, body
    samples = [one for family in text_string_to_metric_families(body) for one in family.samples]

    def total(name, **labels):
        found = [one.value for one in samples
                 if one.name == "shardbus_" + name and labels.items() <= one.labels.items()]
        assert found, f"no {name} with {labels}"
        return sum(found)

    total.samples = samples
    return total
