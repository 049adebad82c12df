"""The store suite on the newest PostgreSQL of conda-forge."""

import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from daemons import BIN, PATIENCE, ctl_json
from postgres import Postgres, server_can_enter
from waiting import wait_until

BUILD = pathlib.Path(os.environ.get("SHARDBUS_BUILD_DIR", BIN.parent)).resolve()


@pytest.fixture(scope="module")
def programs():
    """Chooses the version anew in each run. Downloads are kept in the build folder."""
    if not shutil.which("micromamba"):
        pytest.skip("micromamba is not in PATH; it installs the newest PostgreSQL from conda-forge")
    home = BUILD / "newest-postgresql"
    home.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=home if server_can_enter(home) else "/tmp") as folder:
        os.chmod(folder, 0o755)
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--root-prefix", home,
                        "--prefix", f"{folder}/env", "--override-channels",
                        "--channel", "conda-forge", "postgresql"], check=True)
        yield f"{folder}/env/bin"


def test_the_store_suite_passes(programs, monkeypatch):
    subprocess.run([f"{programs}/postgres", "--version"], check=True)
    monkeypatch.setenv("SHARDBUS_TEST_POSTGRES_BIN", programs)
    monkeypatch.delenv("GTEST_OUTPUT", raising=False)  # pytest writes this test's report
    subprocess.run([BUILD / "tests/bin/store_drivers", "--gtest_filter=-*FullSize*",
                    "--gtest_brief=1"], check=True)


def test_a_backup_outlasts_the_transaction_timeout(programs, monkeypatch, cluster, tmp_path):
    monkeypatch.setenv("SHARDBUS_TEST_POSTGRES_BIN", programs)
    with Postgres() as server:
        node = cluster.add("a", "--builtin-persistence=state", "--store", server.url)
        node.client.entity("counter", "c").ask("add", {"amount": 1}, PATIENCE)
        assert node.stop() == 0
        with server.transaction("LOCK shardbus.entities"):
            server.sql("ALTER DATABASE postgres SET transaction_timeout = '1s'")
            backup = subprocess.Popen([BIN / "shardbusctl", "store", "backup", tmp_path / "a.sbb",
                                       "--store", server.url])
            wait_until(lambda: backup.poll() is not None or server.sql(
                "SELECT 1 FROM pg_stat_activity WHERE application_name = 'shardbus' "
                "AND xact_start < now() - interval '2s'"), "the timeout has passed")
        assert backup.wait(PATIENCE) == 0
    assert ctl_json("store", "verify", tmp_path / "a.sbb")["types"][0]["entities"] == 1
