"""Clusters with HTTP endpoints, and what they show."""

import contextlib
import json
import subprocess
import sys
import time
import urllib.error
import urllib.request

from daemons import PATIENCE, SOURCE, Daemon, ctl, environment, read_line
from prometheus_client.parser import text_string_to_metric_families


@contextlib.contextmanager
def cluster(size, *arguments):
    with contextlib.ExitStack() as stack:
        nodes = []
        for index in range(size):
            seeds = ["--seeds", nodes[0].address] if nodes else []
            node = Daemon("--name", f"n{index}", "--http-listen", "127.0.0.1:0", *seeds, *arguments)
            nodes.append(stack.enter_context(node).ready())
        done = ctl("wait", "--members", str(size), "--timeout", "30s", node=nodes[0].address)
        assert done.returncode == 0, done.stderr
        yield nodes


@contextlib.contextmanager
def worker(node, name):
    """Hosts the type `name` of hops.py at this node."""
    command = [sys.executable, SOURCE / "tests/observe/hops.py", node.address, name]
    env = environment(PYTHONPATH=str(SOURCE / "bindings/python"))
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as process:
        try:
            read_line(process.stdout, "the worker")
            yield
        finally:
            process.kill()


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


def eventually(condition):
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.05)
    return result
