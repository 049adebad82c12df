"""What is particular to the TypeScript package: typescript/package.test.ts, and its test kit."""

import contextlib
import pathlib
import subprocess

import pytest
from daemons import BIN, environment
from processes import Site
from runners import language
from toolchain import ROOT, run
from waiting import wait_until


@pytest.mark.parametrize("suite", ["package", "turns"])
def test_package(tmp_path, suite):
    tests = language("typescript").compiled() / f"dist/conformance/{suite}.test.js"
    with Site(tmp_path) as site:
        run("node", tests, timeout=300, env=environment(NODE_ADDRESS=site.addresses["a"]))


@pytest.mark.parametrize("suite", ["slots", "enqueue", "close", "descriptions"])
def test_against_a_mock_node(suite):
    tests = language("typescript").compiled() / f"dist/conformance/{suite}.test.js"
    run("node", tests, timeout=300)


@pytest.mark.parametrize("suite", ["testing", "rebuilding", "define", "releases", "follow",
                                   "subscriptions"])
def test_the_test_kit(suite):
    tests = language("typescript").compiled() / f"dist/conformance/{suite}.test.js"
    run("node", tests, timeout=300, env=environment(SHARDBUS_BIN_DIR=str(BIN)))


def test_events_of_other_languages():
    tests = language("typescript").compiled() / "dist/conformance/event-forms.test.js"
    run("node", tests, ROOT / "tests/events/fixtures/forms.json", timeout=300)


def test_the_broker_of_the_kit_ends_with_a_killed_test():
    program = """
        import { defineEntity } from "shardbus";
        import { Cluster } from "shardbus/testing";
        await Cluster.start([defineEntity("t", { handlers: { run() {} } })]);
        console.log("started");
    """
    folder = language("typescript").compiled()
    with subprocess.Popen(["node", "--input-type=module", "-e", program], stdout=subprocess.PIPE,
                          cwd=folder, env=environment(SHARDBUS_BIN_DIR=str(BIN))) as test:
        try:
            assert test.stdout.readline() == b"started\n"
            (broker,) = (pid for pid, parent in living().items() if parent == test.pid)
        finally:
            test.kill()
    wait_until(lambda: broker not in living(), "the broker ends")


def living():
    """Returns the parent of each process that is no zombie."""
    found = {}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, ValueError):  # it has just ended
            state, parent, *_ = (path / "stat").read_text().rpartition(")")[2].split()
            if state != "Z":
                found[int(path.name)] = int(parent)
    return found
