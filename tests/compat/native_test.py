"""Runs the frozen C++ and C programs of 0.2.0, which CMake builds."""

import os
import pathlib

from v0_1.harness import run
from v0_2.support import HERE

PROGRAMS = pathlib.Path(os.environ["SHARDBUS_BUILD_DIR"]) / "tests/bin"


def test_cpp(tmp_path):
    run(PROGRAMS / "compat_api_0_2", HERE / "errors.txt", tmp_path)


def test_c():
    run(PROGRAMS / "compat_c_0_2")
