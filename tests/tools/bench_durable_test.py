"""`bench durable` checks its totals and leaves the database as it found it."""

import json
import pathlib
import signal
import subprocess

import pytest
from daemons import BIN, PATIENCE, Daemon, ctl, ctl_json
from waiting import wait_until


def contents(database, url):
    if url.startswith("sqlite:"):
        folder = pathlib.Path(url.removeprefix("sqlite:")).parent
        return {file.name: file.read_bytes() for file in folder.iterdir()}
    tables = database.sql("SELECT relid::regclass FROM pg_stat_user_tables ORDER BY 1", url)
    # A renewal names no cluster, and is removed by any node a minute after it has expired.
    # So only those are compared that outlast the test.
    query = "".join(f"TABLE {name};" for (name,) in tables if name != "shardbus.renewals")
    query += "SELECT * FROM shardbus.renewals WHERE expires_ms > shardbus.now_ms() + 3600000"
    return tables, sorted(database.sql(query, url))


@pytest.fixture(scope="module")
def users_data(database, url):
    with Daemon("--store", url, "--builtin-persistence=state") as daemon:
        ctl_json("ask", "counter", "0", "add", '{"amount": 7}', node=daemon.ready().address)
        daemon.send(signal.SIGTERM)
        assert daemon.wait() == 0
    if not url.startswith("sqlite:"):
        database.sql("INSERT INTO shardbus.renewals VALUES (-1, shardbus.now_ms() + 86400000)", url)
    return contents(database, url)


@pytest.mark.parametrize(("flags", "baseline"), [
    ("--persistence events --operation-ids", "fenced"),
    pytest.param("--hot-key --in-flight 1", "bare", marks=pytest.mark.full)])
def test_a_run(database, url, users_data, flags, baseline):
    run = ctl_json("bench", "durable", "--store", url, "--seconds=0.1", *flags.split())
    assert run["stored"] == run["acknowledged"] > run["writes"] > 0
    assert (run["lost"], run["errors"], run["fsync"], run["baseline"]) == (0, 0, True, baseline)
    assert run["nodes"] == (1 if url.startswith("sqlite:") else 3)
    assert 0 < run["p50_us"] <= run["p99_us"] and run["ratio_to_baseline"] > 0
    assert contents(database, url) == users_data


@pytest.mark.full
def test_a_run_with_stored_tells(database, url, users_data):
    run = ctl_json("bench", "durable", "--store", url, "--seconds=0.1", "--no-baseline",
                   "--enqueue")
    assert run["stored"] == run["acknowledged"] and run["enqueue_ratio"] > 0
    assert run["enqueues_per_s"] >= run["enqueues_applied_per_s"] > 0
    assert contents(database, url) == users_data


@pytest.mark.full
def test_a_database_that_drops_updates_fails_the_run(database):
    url = database.new_database()
    with Daemon("--store", url) as daemon:
        daemon.ready()
    database.sql("""
        CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS
        'BEGIN NEW.state = OLD.state; NEW.checksum = NULL; RETURN NEW; END';
        CREATE TRIGGER forget BEFORE UPDATE ON shardbus.entities
        FOR EACH ROW EXECUTE FUNCTION forget()""", url)
    done = ctl("bench", "durable", "--store", url, "--json", "--seconds=0.1", "--nodes=1",
               "--no-baseline", "--keep")
    run = json.loads(done.stdout)
    assert done.returncode == 5 and run["lost"] == run["acknowledged"] - 1000 > 0
    assert database.sql("SELECT count(*) FROM shardbus.entities JOIN shardbus.types USING (type) "
                        "WHERE name <> '$releases'", url) == [["1000"]]


def test_an_interrupted_run_removes_its_data(tmp_path):
    with subprocess.Popen([BIN / "shardbusctl", "bench", "durable", "--seconds=20",
                           f"--store=sqlite:{tmp_path}/db"]) as bench:
        wait_until(lambda: list(tmp_path.glob("*_baseline")), "the baseline runs")
        bench.terminate()
        assert bench.wait(PATIENCE) == 1
    assert not list(tmp_path.iterdir())


def test_a_wrong_password_is_one_error(database):
    done = ctl("bench", "durable", "--store", database.url.replace(database.password, "hunter2"))
    assert done.returncode == 1 and "not_authorised" in done.stderr
    assert done.stderr.count("\n") == 1 and "hunter2" not in done.stderr
