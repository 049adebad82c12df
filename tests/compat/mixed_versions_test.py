"""Runs the frozen programs with a client of one version against a broker of the other."""

import os
import subprocess
import sys

import pytest
import released
from v0_1.harness import HERE

sys.path.insert(0, str(released.ROOT / "tests/support"))
from daemons import Daemon, ctl, environment, read_line  # noqa: E402


def run_frozen(script, **variables):
    script, _, case = script.partition(" ")
    done = subprocess.run(
        [sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider",
         HERE.parent / script, "-k", case],
        env={**os.environ, **variables}, capture_output=True, text=True, timeout=1200)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("release, folder", [
    ("0.1.0", "v0_1"), ("0.2.0", "v0_2"), ("0.3.0", "v0_2"), ("0.3.0", "v0_3")])
def test_released_python_package_against_the_current_broker(release, folder):
    run_frozen(f"{folder}/python_test.py", COMPAT_PACKAGE=released.package(release))


@pytest.mark.parametrize("release, cases", [("0.2.0", "v0_2"), ("0.3.0", "v0_2 or v0_3")])
def test_other_released_packages_against_the_current_broker(release, cases):
    run_frozen(f"languages_test.py {cases}", COMPAT_SOURCE=released.source(release))


@pytest.mark.parametrize("release, script", [
    ("0.1.0", "v0_1/python_test.py"), ("0.1.0", "v0_1/ctl_test.py"),
    ("0.2.0", "v0_2/python_test.py"), ("0.2.0", "v0_2/ctl_test.py"),
    ("0.2.0", "languages_test.py v0_2"),
    ("0.3.0", "v0_2/python_test.py"), ("0.3.0", "v0_2/ctl_test.py"),
    ("0.3.0", "v0_3/python_test.py"), ("0.3.0", "v0_3/tools_test.py"),
    ("0.3.0", "languages_test.py v0_2 or v0_3"),
])
def test_current_clients_against_the_released_broker(release, script):
    run_frozen(script, COMPAT_SHARDBUSD=released.shardbusd(release))


def test_operation_ids_are_refused_while_a_released_broker_is_a_member():
    def ask(address):
        return ctl("ask", "counter", "x", "get", "--operation", "once", node=address)

    with Daemon() as new:
        assert ask(new.ready().address).returncode == 0
        command = [released.shardbusd(), "--listen", "tcp://127.0.0.1:0", "--seeds", new.address]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment()) as old:
            try:
                old_address = read_line(old.stdout, "shardbusd").split("listen=")[1].split()[0]
                assert "does not deduplicate" in ask(new.address).stderr
                assert "does not deduplicate" in ask(old_address).stderr
                assert "upgrade it" in ctl("entities", "counter", node=new.address).stderr
            finally:
                old.kill()
