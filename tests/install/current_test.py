"""Builds every target with conda-forge's newest compiler and libraries, and runs the quickstart.

build/current is kept, so that a second run compiles only what changed. Delete it for newer tools.
"""

import os
import re
import shutil
import subprocess
import sys

import pytest
from daemons import SOURCE, environment
from debs import run

pytestmark = pytest.mark.skipif(not shutil.which("micromamba"), reason="it needs micromamba")
TOOLS, BUILD = SOURCE / "build/current/tools", SOURCE / "build/current/build"
PACKAGES = """gcc gxx>=16 cmake>=4.4 ninja pkg-config zeromq cppzmq msgpack-cxx tsl_robin_map
    libsqlite libpq zlib cli11 tomlplusplus nlohmann_json libmicrohttpd gnutls libcurl
    prometheus-cpp gtest gmock benchmark rapidcheck libsodium asio"""
ENVIRONMENT = environment(PATH=f"{TOOLS}/bin:{os.environ['PATH']}", CC=f"{TOOLS}/bin/gcc",
                          CXX=f"{TOOLS}/bin/g++", CMAKE_PREFIX_PATH=str(TOOLS), LD_LIBRARY_PATH="",
                          PKG_CONFIG_LIBDIR=f"{TOOLS}/lib/pkgconfig", CCACHE_DISABLE="1")


@pytest.fixture(scope="module")
def configured():
    installed = TOOLS / "installed"
    if not installed.exists() or installed.read_text() != PACKAGES:
        shutil.rmtree(TOOLS.parent, ignore_errors=True)
        run("micromamba", "create", "-y", "-p", TOOLS, "--override-channels", "-c", "conda-forge",
            *PACKAGES.split(), timeout=3600)
        # conda-forge does not have this header-only library.
        shutil.copytree("/usr/include/protozero", TOOLS / "include/protozero")
        installed.write_text(PACKAGES)
    return run("cmake", "-S", SOURCE, "-B", BUILD, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
               "-DCMAKE_CXX_FLAGS_DEBUG=-O0", f"-DSHARDBUS_PYTHON={sys.executable}",
               env=ENVIRONMENT)


def test_configure_leaves_nothing_out_and_takes_nothing_from_the_system(configured):
    assert "building without" not in configured
    assert not re.findall(r"/usr/(?:include|lib)\S*", (BUILD / "build.ninja").read_text())


def test_everything_builds_and_the_quickstart_passes(configured):
    log = BUILD.with_suffix(".log")
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", str(os.cpu_count()))
    with log.open("w") as output:
        built = subprocess.run(["ninja", "-C", BUILD, "-k0", "-j", jobs], env=ENVIRONMENT,
                               stdout=output, stderr=output, check=False)
    assert built.returncode == 0, (log, re.findall(r"^.*error.*: .*", log.read_text(), re.M)[:20])
    # Each release of msgpack-cxx has other adaptors, which must not change our values.
    run("ctest", "--test-dir", BUILD, "--output-on-failure", "-R", r"^unit\.base$", env=ENVIRONMENT)
    for store in ([], ["--postgres"]):
        assert "all was right" in run(SOURCE / "bin/quickstart", "--no-setup", "--bin",
                                      BUILD / "bin", *store, env=environment(LD_LIBRARY_PATH=""))
