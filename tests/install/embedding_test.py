"""A user's CMake project embeds shardbus with the snippets of lib/docs/cpp/building.md."""

import os
import re
import subprocess

import pytest
from daemons import SOURCE


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def project(folder, method, url):
    """Writes the project and returns the command that configures it."""
    page = (SOURCE / "lib/docs/cpp/building.md").read_text()
    blocks = re.findall(r"```cmake\n(.*?)```", page, re.S)
    (snippet,) = (block for block in blocks if method in block)
    (folder / "CMakeLists.txt").write_text(
        f"cmake_minimum_required(VERSION 4.4)\nproject(app CXX)\n{snippet}")
    example = (SOURCE / "examples/counter/counter.cpp").read_text()
    (folder / "main.cpp").write_text(example.replace(":7400", ":0"))
    if method == "add_subdirectory":
        run("git", "clone", url, "third_party/shardbus", cwd=folder)
    unneeded = ("CLI11", "nlohmann_json", "tomlplusplus", "GTest", "benchmark", "rapidcheck")
    return ["cmake", "-S", folder, "-B", folder / "build", "-G", "Ninja", f"-DSHARDBUS_URL={url}",
            *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in unneeded)]


def check_only_the_library(commands):
    assert "-Werror" not in commands
    objects = re.findall(r"-o (\S+\.o) ", commands)
    assert len(objects) > 1
    assert [name for name in objects if "/lib/" not in name] == ["CMakeFiles/app.dir/main.cpp.o"]


@pytest.mark.full
@pytest.mark.parametrize("method", ["FetchContent", "add_subdirectory"])
def test_only_the_library_is_compiled_and_without_werror(method, url, tmp_path):
    run(*project(tmp_path, method, url))
    check_only_the_library(run("ninja", "-C", tmp_path / "build", "-t", "commands"))


@pytest.mark.full
def test_packaging_is_left_to_the_embedding_project(url, tmp_path):
    run(*project(tmp_path, "add_subdirectory", url), "-DSHARDBUS_BUILD_TOOLS=ON",
        *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=OFF"
          for name in ("CLI11", "nlohmann_json", "tomlplusplus")))
    assert list((tmp_path / "build").rglob("CPack*")) == []
    rules = "".join(path.read_text() for path in (tmp_path / "build").rglob("cmake_install.cmake"))
    assert set(re.findall(r'CMAKE_INSTALL_COMPONENT STREQUAL "(\w+)"', rules)) == {"Unspecified"}


@pytest.mark.parametrize("choice", [
    "AUTO", *(pytest.param(choice, marks=pytest.mark.full) for choice in ("OFF", "ON"))])
def test_the_database_libraries_are_optional(choice, url, tmp_path):
    finder = tmp_path / "pkg-config"
    finder.write_text('#!/bin/sh\ncase "$*" in *libpq* | *sqlite3* | *zlib*) exit 1 ;; esac\n'
                      'exec pkg-config "$@"\n')
    finder.chmod(0o755)
    options = [f"-DSHARDBUS_WITH_{name}={choice}" for name in ("SQLITE", "POSTGRESQL", "ZLIB")]
    if choice != "OFF":
        options.append(f"-DPKG_CONFIG_EXECUTABLE={finder}")
    done = subprocess.run([*project(tmp_path, "FetchContent", url), *options],
                          capture_output=True, text=True, check=False)
    if choice == "ON":
        assert done.returncode != 0
        assert "libpq-dev" in done.stderr
        return
    for component in ("the SQLite store", "the PostgreSQL store", "fast checksums"):
        reason = "wanted " if choice == "AUTO" else "SHARDBUS_WITH_"
        assert f"building without {component}: {reason}" in done.stdout
    commands = run("ninja", "-C", tmp_path / "build", "-t", "commands")
    assert not re.search(r"libpq|libsqlite3|libz\.|SHARDBUS_WITH_(?!TOML)", commands)
    check_only_the_library(commands)


@pytest.mark.full
def test_every_missing_dependency_is_named_at_once(url, tmp_path):
    empty = tmp_path / "empty"
    done = subprocess.run(
        [*project(tmp_path, "FetchContent", url), f"-DCMAKE_FIND_ROOT_PATH={empty}",
         "-DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY"],
        env={**os.environ, "PKG_CONFIG_LIBDIR": str(empty), "PKG_CONFIG_PATH": ""},
        capture_output=True, text=True, check=False)
    assert done.returncode != 0
    for package in ("libzmq3-dev", "cppzmq-dev", "libmsgpack-cxx-dev", "robin-map-dev"):
        assert package in done.stderr


@pytest.mark.full
@pytest.mark.parametrize("method, compiler",
                         [("FetchContent", "g++"), ("add_subdirectory", "clang++-22")])
def test_the_project_builds_and_runs(method, compiler, url, tmp_path):
    drivers = "OFF" if compiler == "g++" else "ON"
    run(*project(tmp_path, method, url), f"-DCMAKE_CXX_COMPILER={compiler}",
        *(f"-DSHARDBUS_WITH_{name}={drivers}" for name in ("SQLITE", "POSTGRESQL", "ZLIB")))
    run("cmake", "--build", tmp_path / "build", "--parallel", "2")
    assert run(tmp_path / "build/app", timeout=60) == "3\n"
