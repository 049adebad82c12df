"""What all Python tests share: an empty cluster, and the logs of their processes on failure."""

import pytest
from daemons import STARTED

LOG_LINES = 60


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
    if report.failed:
        report.sections += [(f"log of {process.name}", "\n".join(process.lines()[-LOG_LINES:]))
                            for process in list(STARTED) if process.lines()]
