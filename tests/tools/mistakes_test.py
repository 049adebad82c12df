"""Set-ups that would silently store less than their operator expects."""

import pytest
from daemons import Daemon, ctl
from postgres import Postgres

ADD = ("ask", "counter", "a", "add", '{"amount": 1}')


def test_a_forgotten_persistence_is_logged(url):
    with Daemon("--store", url, "--builtin-persistence=state") as daemon:
        assert ctl(*ADD, node=daemon.ready().address).stdout == "1\n"
    with Daemon("--store", url) as daemon:
        (line,) = [line for line in daemon.ready().lines() if "host.not_durable" in line]
        assert "type=counter" in line


def test_a_password_in_the_database_name_is_not_shown(database):
    done = ctl("store", "status", "--store", database.url.split("?")[0] + "&password=hidden")
    assert done.returncode == 2 and "hidden" not in done.stderr


@pytest.mark.full
def test_a_commit_that_no_standby_confirmed_is_not_acknowledged():
    with Postgres() as database:
        url = database.url + "?options=-cstatement_timeout%3D700%20-cclient_min_messages%3Derror"
        with Daemon("--store", url, "--builtin-persistence=state",
                    "--store-timeout=2s", "--lease-time=60s") as daemon:
            assert ctl(*ADD, node=daemon.ready().address).stdout == "1\n"
            database.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
            database.stop()
            database.start()
            for _ in range(20):  # until the server's checkpointer has read the setting
                if "no synchronous standby" in (error := ctl(*ADD, node=daemon.address).stderr):
                    break
            assert "unknown_outcome" in error and "no synchronous standby" in error
