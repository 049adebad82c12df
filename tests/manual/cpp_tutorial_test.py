"""Runs the text of the C++ tutorial against an installation of this build."""

import os
import subprocess

from daemons import BIN, SOURCE, environment
from postgres import Postgres
from reader import Reader


def test_all_steps(tmp_path, tmp_path_factory):
    prefix = tmp_path_factory.mktemp("prefix")
    subprocess.run(["cmake", "--install", BIN.parent, "--prefix", prefix], check=True)
    variables = environment(PATH=f"{prefix}/bin:{os.environ['PATH']}", GTEST_OUTPUT="",
                            CMAKE_PREFIX_PATH=str(prefix), CMAKE_GENERATOR="Ninja",
                            CMAKE_BUILD_PARALLEL_LEVEL="1")
    with Postgres() as database, Reader(tmp_path, variables | {"DATABASE": database.url}) as reader:
        reader.follow((SOURCE / "examples/tutorial/cpp.md").read_text())
