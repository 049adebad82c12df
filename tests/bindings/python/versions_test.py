"""Runs the tests of values and handlers on other versions of Python, from conda-forge."""

import pathlib
import shutil
import subprocess

import pytest
from pypi import CACHE

TESTS = ("binding", "durable_values", "exact_state", "message_values", "released_data",
         "values_property", "execution", "loop_driver", "scripted_calls", "typed_calls", "map",
         "owned_turns", "recovered_equals_live", "descriptions", "shapes_property")


def interpreter(version):
    folder = CACHE / f"python-{version}"
    if not (folder / "installed").exists():
        assert shutil.which("micromamba"), f"install micromamba, which provides Python {version}"
        shutil.rmtree(folder, ignore_errors=True)  # what an interrupted run left
        subprocess.run(["micromamba", "create", "-qy", "-p", folder, "-c", "conda-forge",
                        f"python={version}", "pip"], check=True)
        subprocess.run([folder / "bin/python", "-m", "pip", "install", "-q", "pyzmq", "msgpack",
                        "pytest"], check=True)
        (folder / "installed").touch()
    return folder / "bin/python"


@pytest.mark.full
@pytest.mark.parametrize("version", ["3.9", "3.14"])
def test_values_on(version):
    subprocess.run([interpreter(version), "-m", "pytest", "-q", "-p", "no:cacheprovider",
                    "-m", "not full", *(f"{name}_test.py" for name in TESTS)],
                   cwd=pathlib.Path(__file__).parent, check=True, timeout=600)
