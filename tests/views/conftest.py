import pytest
from cluster import PATIENT, Cluster
from postgres import Postgres


@pytest.fixture(scope="session")
def server():
    with Postgres() as running:
        yield running


@pytest.fixture
def cluster():
    with Cluster(*PATIENT, "--lease-time", "120s", "--store-timeout", "30s") as running:
        yield running


@pytest.fixture(params=["memory", "sqlite", "postgresql"])
def url(request, tmp_path):
    if request.param == "postgresql":
        return request.getfixturevalue("server").new_database()
    return f"sqlite:{tmp_path}/data.db" if request.param == "sqlite" else "memory"
