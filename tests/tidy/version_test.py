"""Every package has the version of include/shardbus/version.hpp."""

import runpy
import shutil
import subprocess
import sys

import pytest
from common import ROOT

SCRIPT = "bin/packaging/copy_version.py"
SOURCE, *COPIES = runpy.run_path(str(ROOT / SCRIPT))["BEFORE_VERSION"]


def copy_version(root, *arguments):
    return subprocess.run([sys.executable, root / SCRIPT, *arguments], capture_output=True,
                          text=True, check=False)


@pytest.fixture
def tree(tmp_path):
    """A copy of the script and of the files that it reads."""
    for name in (SCRIPT, SOURCE, *COPIES):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    return tmp_path


def test_every_copy_equals_the_source():
    done = copy_version(ROOT, "--check")
    assert done.returncode == 0, done.stderr


def test_a_new_version_is_reported_until_it_is_copied(tree):
    (tree / SOURCE).write_text('inline constexpr const char* kVersion = "98.76.54";\n')
    done = copy_version(tree, "--check")
    assert done.returncode == 1
    assert [line.split()[0] for line in done.stderr.splitlines()] == COPIES
    assert copy_version(tree).returncode == 0
    assert copy_version(tree, "--check").returncode == 0
    for name in COPIES:
        assert (tree / name).read_bytes().count(b"98.76.54") == 1


def test_a_file_that_lost_its_version_is_an_error(tree):
    (tree / COPIES[0]).write_text("")
    done = copy_version(tree, "--check")
    assert done.returncode == 1
    assert f"{COPIES[0]}: expected one version, found 0" in done.stderr
