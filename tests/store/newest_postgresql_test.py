"""The store suite on the newest PostgreSQL of conda-forge."""

import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from daemons import BIN
from postgres import server_can_enter

BUILD = pathlib.Path(os.environ.get("SHARDBUS_BUILD_DIR", BIN.parent)).resolve()


@pytest.fixture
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
