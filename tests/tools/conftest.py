import pytest
from postgres import Postgres


@pytest.fixture(scope="session")
def database():
    with Postgres() as server:
        yield server


@pytest.fixture(scope="module",
                params=["sqlite", pytest.param("postgresql", marks=pytest.mark.full)])
def url(request, tmp_path_factory):
    if request.param == "sqlite":
        return f"sqlite:{tmp_path_factory.mktemp('store')}/my data.db"
    return request.getfixturevalue("database").new_database()
