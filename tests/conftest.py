"""What all Python tests share: an empty cluster, and the logs of their processes on failure."""

import os
import re

import pytest
from daemons import STARTED

LOG_LINES = 60
SANITIZER_REPORT = re.compile(r"(ERROR|WARNING): \w+Sanitizer: |:\d+: runtime error: ")


@pytest.fixture(name="cluster")
def fixture_cluster():
    from cluster import Cluster  # here, because many tests need no ZeroMQ

    with Cluster() as cluster:
        yield cluster


def pytest_runtest_logstart():
    for process in [process for process in STARTED if process.closed]:
        STARTED.remove(process)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    report = (yield).get_result()
    # A test of faults may pass although a sanitizer has ended one of its nodes.
    if os.environ.get("SHARDBUS_SANITIZER") and report.when == "teardown":
        for process in list(STARTED):
            log = "\n".join(process.lines())
            if found := SANITIZER_REPORT.search(log):
                report.outcome = "failed"
                report.longrepr = f"{process.name}: {log[found.start():]}"
    if report.failed:
        report.sections += [(f"log of {process.name}", "\n".join(process.lines()[-LOG_LINES:]))
                            for process in list(STARTED) if process.lines()]
