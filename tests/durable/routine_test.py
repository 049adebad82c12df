"""Backups, migrations and acceptances under the settings and rights of a managed database."""

import os
import pty
import subprocess

import pytest
from daemons import BIN, PATIENCE, SOURCE, ctl, ctl_json
from replicated import Replicated
from several import sql
from slot_calls import SlotCalls

DURABLE = ("--builtin-persistence", "state", "--store-timeout", "60s", "--store")
ONE = {"amount": 1}


@pytest.fixture
def app_url(database):
    """That of a role without rights, whose name needs quoting."""
    sql(database, f"""CREATE ROLE "App;1" LOGIN PASSWORD '{database.server.password}'""")
    yield database.url.replace("//postgres:", "//App%3B1:")
    sql(database, 'DROP OWNED BY "App;1"; DROP ROLE "App;1"')


def write_once(cluster, url):
    node = cluster.add("a", *DURABLE, url)
    assert node.client.entity("counter", "c").ask("add", ONE, PATIENCE) == 1
    assert node.stop() == 0


def test_the_owner_migrates_so_that_nodes_need_only_ordinary_rights(cluster, database, app_url):
    assert "store migrate" in ctl("store", "migrate", "--store", app_url).stderr
    assert "no role 'ap'" in ctl("store", "migrate", "--store", database.url, "--grant=ap").stderr
    assert not sql(database, "SELECT 1 FROM pg_namespace WHERE nspname = 'shardbus'")
    for _ in range(2):
        done = ctl_json("store", "migrate", "--store", database.url, "--grant", "App;1")
        assert [[str(done["schema"])]] == sql(
            database, "SELECT max(version) FROM shardbus.migrations")
    sql(database, "REVOKE EXECUTE ON FUNCTION pg_walfile_name, pg_control_system FROM PUBLIC")
    write_once(cluster, app_url)


def test_a_backup_fails_if_row_security_would_hide_rows(cluster, database, app_url, tmp_path):
    write_once(cluster, database.url)
    sql(database, 'GRANT pg_read_all_data TO "App;1"; '
                  "ALTER TABLE shardbus.entities ENABLE ROW LEVEL SECURITY")
    done = ctl("store", "backup", tmp_path / "a.sbb", "--store", app_url)
    assert done.returncode != 0 and "row-level security" in done.stderr
    assert not (tmp_path / "a.sbb").exists()


@pytest.mark.full
def test_a_backup_does_not_take_a_standby_for_the_primary(cluster, tmp_path):
    with Replicated() as database:
        write_once(cluster, database.url)
        database.add_standby()
        listed, standby = database.url_with(), database.url_of(database.standby)
        assert "standbys" not in ctl_json("store", "backup", tmp_path / "a", "--store", listed)
        database.server.kill()
        done = ctl("store", "backup", tmp_path / "b", "--store", listed)
        assert done.returncode != 0 and "only the standby" in done.stderr
        assert len(ctl_json("store", "backup", tmp_path / "c", "--store", standby)["standbys"]) == 1
        assert "is a standby" in ctl("store", "backup", f"{tmp_path}/d/", "--store", standby).stderr


@pytest.mark.parametrize("typed, flags, accepts", [
    (b"\n", [], False), (b"y\n", [], True), (b"", ["--yes"], True)])
def test_accept_asks_on_a_terminal(database, typed, flags, accepts):
    ctl_json("store", "migrate", "--store", database.url)
    near, far = pty.openpty()
    with open(near, "r+b", buffering=0) as terminal:
        terminal.write(typed)
        code = subprocess.call([BIN / "shardbusctl", "store", "accept", "--store", database.url,
                                *flags], stdin=far, stdout=far, stderr=far, timeout=PATIENCE)
        shown = b""
        while b"accepted" not in shown:
            shown += terminal.read(4096)
        os.close(far)
    assert (b"will be lost" in shown) == (not flags) and (code == 0) == accepts
    assert (sql(database, "SELECT accepted_s FROM shardbus.history") != [["0"]]) == accepts


def test_a_node_that_may_not_migrate_goes_on_with_schema_4(cluster, database, app_url):
    sql(database, (SOURCE / "tests/store/fixtures/postgresql-v4.sql").read_text())
    sql(database, "GRANT EXECUTE ON FUNCTION pg_walfile_name TO PUBLIC; "
                  'GRANT USAGE ON SCHEMA shardbus TO "App;1"; '
                  'GRANT ALL ON ALL TABLES IN SCHEMA shardbus TO "App;1"')
    node = cluster.add("a", *DURABLE, app_url, "--cluster", "new")
    calls = SlotCalls(["ann"] * 100)
    for version in (4, 7):
        replies = calls.send(node.address, version)
        assert sql(database, "SELECT max(version) FROM shardbus.migrations") == [[str(version)]]
        ctl_json("store", "migrate", "--store", database.url)
        node.restart()
        assert calls.send(node.address, version, repeat=True) == replies
    assert node.ask("counter", "ann", "get") == 200
