import contextlib

import pytest
from cluster import PATIENT
from postgres import Postgres

pytest.register_assert_rewrite("deployment", "fleet")


@pytest.fixture(name="postgres", scope="session")
def fixture_postgres():
    with Postgres() as server:
        yield server


@pytest.fixture(name="deploy")
def fixture_deploy(shape, tmp_path, request):
    """Starts the nodes of the test's `shape`, with flags for all of them and flags by name."""
    from deployment import Deployment

    names, durable = "a" if shape.startswith("one") else "abc", shape.endswith("durable")

    def deploy(*flags, patient=True, **flags_of):
        flags += PATIENT if patient else ()
        if durable:
            flags += ("--store", f"sqlite:{tmp_path}/db" if names == "a"
                      else request.getfixturevalue("postgres").new_database())
        site = stack.enter_context(Deployment(*flags, durable=durable, folder=tmp_path))
        for name in names:
            site.define(name, *flags_of.get(name, ()))
        site.start()
        return site

    with contextlib.ExitStack() as stack:
        yield deploy
