"""Calls that take their types from the hosted class."""

import asyncio
import pathlib
import re
import subprocess
import sys

import pypi
import pytest
import shardbus
import typed_program
from daemons import SOURCE, environment
from fake_broker import FakeBroker
from typed_program import Till


def test_arguments_and_replies_keep_their_types():
    with FakeBroker() as node, shardbus.Worker(node.address, [Till]) as worker:
        typed_program.blocking(worker)
        asyncio.run(typed_program.awaiting(node.address))
        with pytest.raises(AttributeError, match="Till has no handler 'ehco'"):
            worker.entity(Till, "a").call.ehco()
        with pytest.raises(TypeError, match="twice"):
            worker.entity(Till, "a").call.echo(1, value=2)
        with pytest.raises(shardbus.Expired):
            worker.entity(Till, "a").with_options(timeout=0).call.echo()
        with pytest.raises(shardbus.Expired):
            worker.entity(Till, "a").with_options(timeout=0).with_options(operation="o").call.echo()
        with pytest.raises(shardbus.InvalidArgument, match="not marked"):
            worker.entity(dict, "a")


@pytest.mark.full
@pytest.mark.parametrize("plugins, marks", [("shardbus.mypy_plugin", "# wrong"),
                                            ("", "# wrong|# needs the plugin")])
def test_mypy_finds_the_mistakes(tmp_path, plugins, marks):
    program = pathlib.Path(typed_program.__file__)
    mypy = re.search(r"mypy==\S+", (SOURCE / "tests/tidy/requirements.txt").read_text())[0]
    (tmp_path / "mypy.ini").write_text(f"[mypy]\nstrict = True\nplugins = {plugins}\n")
    paths = f"{pypi.install(mypy)}:{SOURCE / 'bindings/python'}"
    done = subprocess.run([sys.executable, "-m", "mypy", program], cwd=tmp_path, text=True,
                          env=environment(PYTHONPATH=paths), capture_output=True, check=False)
    expected = {str(number) for number, line in enumerate(program.read_text().splitlines(), 1)
                if re.search(marks, line)}
    assert set(re.findall(r":(\d+): error", done.stdout)) == expected, done.stdout + done.stderr
