import pytest
from cluster import PATIENT, Cluster
from pairs import Pair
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


@pytest.fixture(name="new_store")
def fixture_new_store(request, tmp_path_factory):
    """Gives the URL of an empty database of that kind."""

    def create(database):
        if database == "sqlite":
            return f"sqlite:{tmp_path_factory.mktemp('events')}/db"
        return request.getfixturevalue("postgres").new_database()

    return create


@pytest.fixture(name="pair")
def fixture_pair(postgres, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    url = postgres.new_database()
    times = ("--lease-time", "600s", "--store-timeout", "600s")
    with Cluster(*PATIENT, "--store", url, *times) as cluster:
        yield Pair(cluster, postgres, url)
