"""Runs the text of the Python tutorial."""

import os
import sys

import pytest
from daemons import BIN, SOURCE, environment
from ports import free_port
from postgres import Postgres
from reader import Reader

FOLDER = SOURCE / "examples/tutorial"
PAGE = (FOLDER / "README.md").read_text()


@pytest.fixture
def variables(tmp_path_factory):
    """Stands for the installed wheels."""
    programs = tmp_path_factory.mktemp("bin")
    (programs / "python").write_text(f'#!/bin/sh\nexec "{sys.executable}" "$@"\n')
    (programs / "python").chmod(0o755)
    return environment(PATH=f"{programs}:{BIN}:{os.environ['PATH']}", SHARDBUS=str(SOURCE),
                       PYTHONPATH=f"{SOURCE}/bindings/python", PYTEST_ADDOPTS="",
                       TICKETS_PAYMENTS=f"127.0.0.1:{free_port()}")


def test_the_steps_on_one_broker(tmp_path, variables):
    with Reader(tmp_path, variables) as reader:
        reader.follow(PAGE[:PAGE.index("\n## 5.")])


@pytest.mark.full
def test_all_steps(tmp_path, variables):
    with Postgres() as database, Reader(tmp_path, variables | {"DATABASE": database.url}) as reader:
        reader.follow(PAGE)


def test_every_block_of_both_tracks_has_a_step(tmp_path):
    assert sorted(page.name for page in FOLDER.iterdir()) == ["README.md", "cpp.md"]
    for page in FOLDER.iterdir():
        assert Reader(tmp_path, {}).steps(page.read_text())


@pytest.mark.parametrize(("page", "problem"), [
    ("```python\nprint(1)\n```", "not run"),
    ("```python\n# unused.py\n```", "not run"),
    ("```sh\ntrue\n```", "not run"),
    ("```console\ntrue\n```", "not run"),
    ("- ```console\n  $ true\n  ```", "not run"),
    ("    true", "not run"),
    ("```console\n$ false\n```", "exit code 1"),
    ("```console\n$ echo 12\n1\n```", "printed: 12")])
def test_a_wrong_page_fails(tmp_path, page, problem):
    with Reader(tmp_path, environment()) as reader, pytest.raises(AssertionError, match=problem):
        reader.follow(page)
