"""Runs the frozen programs with a client of one version against a broker of the other."""

import os
import subprocess
import sys

import pytest
import released
from v0_1.harness import HERE


def run_frozen(script, **variables):
    done = subprocess.run(
        [sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", HERE / script],
        env={**os.environ, **variables}, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr


def test_released_python_package_against_the_current_broker():
    run_frozen("python_test.py", COMPAT_PACKAGE=released.package())


@pytest.mark.parametrize("script", ["python_test.py", "ctl_test.py"])
def test_current_clients_against_the_released_broker(script):
    run_frozen(script, COMPAT_SHARDBUSD=released.shardbusd())
