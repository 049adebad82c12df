import sys

import pytest
from daemons import SOURCE
from postgres import Postgres

sys.path.append(str(SOURCE / "tests/bindings/python"))


@pytest.fixture(scope="session")
def database():
    with Postgres() as server:
        yield server


@pytest.fixture
def files(tmp_path):
    return ["--builtin-remember", "true", "--remember-store", f"file:{tmp_path}/ids"]


@pytest.fixture(params=["file", "sqlite", pytest.param("postgresql", marks=pytest.mark.full)])
def store(request, files, tmp_path):
    """The options of a broker that remembers its built-in types."""
    if request.param == "file":
        return files
    url = (f"sqlite:{tmp_path}/db" if request.param == "sqlite"
           else request.getfixturevalue("database").new_database())
    return ["--builtin-remember", "true", "--store", url]
