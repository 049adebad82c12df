"""Gives the tests, also the frozen ones, databases on a private PostgreSQL server."""

import sys

import pytest
from released import ROOT


@pytest.fixture
def new_database(monkeypatch):
    """Returns a function that creates a database. Its URL has no password: PGPASSWORD has."""
    sys.path.append(str(ROOT / "tests/support"))
    from postgres import Postgres

    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        yield lambda: server.new_database().replace(f":{server.password}@", "@")
