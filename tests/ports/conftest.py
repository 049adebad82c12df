import pytest
import zmq
from keyed import fixture_keys  # noqa: F401
from plain import Sockets
from postgres import Postgres


@pytest.fixture(name="postgres", scope="session")
def fixture_postgres():
    with Postgres() as server:
        yield server


@pytest.fixture(name="store", params=["sqlite", "postgresql"])
def fixture_store(request, tmp_path):
    if request.param == "sqlite":
        return f"sqlite:{tmp_path}/db"
    return request.getfixturevalue("postgres").new_database()


@pytest.fixture(name="sockets")
def fixture_sockets():
    sockets = Sockets(zmq.Context())
    yield sockets
    sockets.context.destroy(linger=0)
