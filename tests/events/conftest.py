import pytest
from postgres import Postgres


@pytest.fixture(name="postgres", scope="session")
def fixture_postgres():
    with Postgres() as server:
        yield server


@pytest.fixture(name="store", scope="module", params=["sqlite", "postgresql"])
def fixture_store(request, tmp_path_factory):
    if request.param == "sqlite":
        return f"sqlite:{tmp_path_factory.mktemp('events')}/db"
    return request.getfixturevalue("postgres").new_database()
