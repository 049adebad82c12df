"""What bin/quickstart and tests/run install, and what they do on a machine without dpkg."""

import os
import pathlib
import shutil
import subprocess
import sys

import pytest
from daemons import SOURCE, environment


def run(command, folder, without=(), fakes=None, **variables):
    """Runs with a PATH that lacks some programs. A fake cmake ends the run after the set-up."""
    for name, script in {"cmake": "echo cmake was reached >&2; exit 1", **(fakes or {})}.items():
        if name in without:
            continue
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    for directory in os.get_exec_path():
        for program in pathlib.Path(directory).glob("*"):
            if program.name not in without and not os.path.lexists(folder / program.name):
                (folder / program.name).symlink_to(program)
    return subprocess.run([SOURCE / command[0], *command[1:]],
                          env=environment(PATH=str(folder), **variables),
                          capture_output=True, text=True, check=False, timeout=100)


COMMANDS = [["bin/quickstart"], pytest.param(["tests/run", "unit"], marks=pytest.mark.full)]


@pytest.mark.parametrize("command", COMMANDS)
def test_without_dpkg_it_goes_on_when_everything_is_there(command, tmp_path):
    done = run(command, tmp_path, without=("dpkg-query", "apt-get", "ccache"))
    assert "cmake was reached" in done.stderr


@pytest.mark.parametrize("command", COMMANDS)
def test_without_dpkg_it_lists_what_is_missing(command, tmp_path):
    done = run(command, tmp_path, without=("dpkg-query", "apt-get", "ninja", "pkg-config"))
    assert done.returncode == 1
    assert done.stderr.splitlines()[1:] == ["  program ninja (Debian package: ninja-build)",
                                            "  program pkg-config (Debian package: pkg-config)"]


NOTHING_INSTALLED = {"dpkg-query": "exit 1", "apt-get": 'echo "$@"', "sudo": 'exec "$@"'}


@pytest.mark.parametrize("command, without, compiler, named", [
    (["bin/quickstart"], ("c++", "cmake"), "",
     ["GCC 16 (c++ is not in PATH)", "CMake 4.4 (cmake is not in PATH)"]),
    (["bin/quickstart"], (), "g++-99", ["GCC 16 (g++-99 is not in PATH)"]),
    (["bin/packaging/build-debs"], ("cmake",), "", ["CMake 4.4 (cmake is not in PATH)"]),
    (["bin/package", "--build", ".", "--out", "."], ("c++", "cmake", "npm"), "",
     ["Node.js 26 (npm is not in PATH)"]),
], ids=["quickstart", "CXX", "build-debs", "package"])
def test_missing_toolchains_are_named_before_anything_is_installed(command, without, compiler,
                                                                   named, tmp_path):
    done = run(command, tmp_path, without, NOTHING_INSTALLED, CXX=compiler)
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr.splitlines() == ["error: install these or later versions, then run again:",
                                        *(f"  {name}" for name in named)]


@pytest.mark.parametrize("python", ["old", "old, with an environment", "absent"])
def test_a_python_that_is_too_old_is_refused(python, tmp_path):
    """The copy asks for the version after the one that runs this test."""
    copy, programs = tmp_path / "copy", tmp_path / "programs"
    shutil.copytree(SOURCE / "bin/lib", copy / "bin/lib")
    shutil.copy(SOURCE / "bin/package", copy / "bin")
    wanted = f"3.{sys.version_info.minor + 1}"
    (copy / ".python-version").write_text(f"{wanted}\n")
    if python == "old, with an environment":
        (copy / "build/python/bin").mkdir(parents=True)
        (copy / "build/python/bin/pip").touch()
        (copy / "build/python/bin/python").symlink_to(sys.executable)
    programs.mkdir()
    done = run([copy / "bin/package", "--build", tmp_path, "--only", "archive"], programs,
               without=(f"python{wanted}", *(["python3"] if python == "absent" else [])),
               fakes={"dpkg-query": "echo installed", "python3": f'exec "{sys.executable}" "$@"'})
    assert done.returncode == 1
    assert done.stderr == f"error: install Python {wanted} or later, then run again\n"


def test_quickstart_installs_nothing_for_tests(tmp_path):
    done = run(["bin/quickstart"], tmp_path, fakes=NOTHING_INSTALLED)
    assert "libzmq3-dev" in done.stdout
    for word in ("clang", "gtest", "gmock", "benchmark", "rapidcheck", "pytest", "valgrind"):
        assert word not in done.stdout
    assert not {"g++", "cmake", "python3", "nodejs"} & set(done.stdout.split())  # all too old


@pytest.mark.full
def test_quickstart_names_what_configure_leaves_out(url, tmp_path):
    subprocess.run(["git", "clone", "-q", url, tmp_path / "clone"], check=True)
    (tmp_path / "libmicrohttpd.pc").write_text("Name: old\nDescription: old\nVersion: 0.9.70\n")
    only_configure = (f'[ "$1" != --build ] && PKG_CONFIG_PATH="{tmp_path}" '
                      f'"{shutil.which("cmake")}" "$@" -D SHARDBUS_WITH_ZLIB=OFF')
    shown = run([tmp_path / "clone/bin/quickstart"], tmp_path,
                fakes={"cmake": only_configure}).stderr
    assert "building without libshardbus-http (gateway, console" in shown
    assert "wanted libmicrohttpd 0.9.75 or later, found 0.9.70" in shown
    assert "building without fast checksums: SHARDBUS_WITH_ZLIB is OFF" in shown
