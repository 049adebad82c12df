"""What Java stores comes back exactly, and a turn is stored whole. The cases are in java/values."""

import json
import pathlib
import re

import pytest
from daemons import Daemon, free_port
from processes import Site
from runners import language
from toolchain import ROOT, run

SOURCES = sorted((pathlib.Path(__file__).parent / "java/values").glob("?*Cases.java"))
CASES = [case for source in SOURCES
         for case in re.findall(r"public static void (\w+)\(", source.read_text())]


def run_cases(command: list[str], folder: pathlib.Path) -> dict[str, str]:
    """Runs all cases in one JVM. Its charset is that of a container without a locale."""
    java = language("java")
    testing = f"tcp://127.0.0.1:{free_port()}"
    with (Site(folder) as site,
          Daemon("--testing", "--testing-recover=false", "--ping-interval", "15s",
                 listen=testing) as node):
        node.ready()
        return json.loads(run(
            *command, "-Dfile.encoding=US-ASCII",
            f"-Dshardbus.address={site.addresses['a']}", f"-Dshardbus.testing={testing}",
            f"-Dshardbus.fixtures={java.PACKAGE / 'src/test/fixtures'}",
            f"-Dshardbus.vectors={ROOT / 'tests/vectors'}",
            "io.shardbus.Cases", *(source.stem for source in SOURCES)))


@pytest.fixture(scope="module")
def failures(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    return run_cases(language("java").build()[:-1], tmp_path_factory.mktemp("node"))


@pytest.mark.parametrize("case", CASES)
def test_java(failures: dict[str, str], case: str) -> None:
    if failures[case]:
        pytest.fail(failures[case], pytrace=False)
