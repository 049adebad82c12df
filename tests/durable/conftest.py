import contextlib
import itertools
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "chaos"))
pytest.register_assert_rewrite("bank", "replicated", "stored")

from nodes import DurableCluster  # noqa: E402  (needs the folder above)
from postgres import Postgres  # noqa: E402
from several import Several  # noqa: E402
from stored import Database  # noqa: E402


@pytest.fixture(scope="session")
def server():
    with Postgres() as running:
        yield running


@pytest.fixture(scope="session")
def shared_database(server):
    return Database(server)


@pytest.fixture
def database(shared_database):
    shared_database.clear()
    return shared_database


@pytest.fixture(scope="session")
def second_database():
    with Postgres() as running:
        yield Database(running)


@pytest.fixture
def several(database, second_database, tmp_path, monkeypatch):
    second_database.clear()
    passwords = tmp_path / "pgpass"
    passwords.touch(0o600)
    passwords.write_text(f"*:{second_database.server.port}:*:*:{second_database.server.password}\n")
    monkeypatch.setenv("PGPASSFILE", str(passwords))
    return Several(database, second_database)


@pytest.fixture
def start(database, tmp_path):
    """Starts clusters on the test's database. Their logs stay in `tmp_path`."""
    numbers = itertools.count(1)
    with contextlib.ExitStack() as stack:
        def start_cluster(size, *flags, **options):
            logs = tmp_path / f"cluster{next(numbers)}"
            logs.mkdir()
            return stack.enter_context(DurableCluster(size, logs, database, flags, **options))

        yield start_cluster
