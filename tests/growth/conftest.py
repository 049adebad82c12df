import pathlib
import sys

import pytest
from fleet import Fleet
from postgres import Postgres


class Growing(Fleet):
    def add_worker(self, node, types=1):
        worker = self.spawn(sys.executable, pathlib.Path(__file__).with_name("worker.py"),
                            node.address, str(types), ready=False, name="worker")
        worker.wait_for_log("serving")
        return worker


@pytest.fixture(scope="session")
def postgres():
    with Postgres() as server:
        yield server


@pytest.fixture
def fleet(postgres, tmp_path):
    return lambda *flags: Growing("--store", postgres.new_database(), *flags, folder=tmp_path)
