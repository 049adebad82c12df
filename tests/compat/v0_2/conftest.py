"""Selects the Python package under test and provides the brokers that the tests share."""

import sys

import pytest
from v0_1.harness import PACKAGE, refusing_address

from .support import Secured

sys.path.insert(0, str(PACKAGE))


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    with refusing_address() as collector:
        flags = ("--workers", 1, "--builtin-remember", "true",
                 "--otlp-endpoint", collector.replace("tcp", "http"))
        with Secured(tmp_path_factory.mktemp("node")).started(*flags) as started:
            yield started
