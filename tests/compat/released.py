"""Provides the source and the broker of release 0.1.0, cached between test runs."""

import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
import tempfile

COMMIT = "7f0f6a10776a824ed2263612a6c311dbe0182507"
ROOT = pathlib.Path(__file__).resolve().parents[2]
CMAKE_OPTIONS = (
    "-GNinja",
    "-DCMAKE_BUILD_TYPE=Debug",
    # The release builds with -Werror; -w keeps it building when compilers gain warnings.
    "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -DNDEBUG -w",
    "-DCMAKE_BUILD_RPATH_USE_ORIGIN=ON",
    "-DSHARDBUS_PROFILE_GUIDED=OFF",
    "-DSHARDBUS_BUILD_TESTS=OFF",
    "-DSHARDBUS_BUILD_EXAMPLES=OFF",
)


def _run(*command, remedy):
    try:
        subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                       check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        output = getattr(error, "output", "")[-4000:]
        raise RuntimeError(f"{remedy}\n{error}\n{output}") from None


@contextlib.contextmanager
def _locked_cache():
    """Tests that run in parallel share the cache, so only one of them fills it."""
    home = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    cache = home.resolve() / "shardbus" / f"release-{COMMIT[:7]}"
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield cache


def source():
    """Returns the released source tree."""
    with _locked_cache() as cache:
        if not (cache / "source").exists():
            with tempfile.TemporaryDirectory(dir=cache) as scratch:
                archive = f"{scratch}/source.tar"
                _run("git", "-C", ROOT, "archive", "--prefix=source/", "-o", archive, COMMIT,
                     remedy=f"Cannot read commit {COMMIT[:7]} (release 0.1.0). Run the tests in a "
                            "full git clone; in a shallow one, run `git fetch --unshallow`.")
                _run("tar", "-xf", archive, "-C", scratch,
                     remedy=f"Cannot unpack release 0.1.0. Check the free space in {cache}.")
                os.rename(f"{scratch}/source", cache / "source")
        return cache / "source"


def package():
    """Returns the folder that holds the released Python package."""
    return source() / "bindings/python"


def shardbusd():
    """Returns the released broker, building it if necessary."""
    if existing := os.environ.get("COMPAT_OLD_BUILD"):
        program = pathlib.Path(existing).resolve() / "bin/shardbusd"
        _run(program, "--version",
             remedy=f"Set COMPAT_OLD_BUILD to a build folder of {COMMIT[:7]}, or unset it.")
        return program
    tree = source()
    with _locked_cache() as cache:
        build = cache / "build"
        if not (build / "complete").exists():
            shutil.rmtree(build, ignore_errors=True)
            remedy = ("Cannot build release 0.1.0. Fix the cause below, or set COMPAT_OLD_BUILD "
                      f"to a build folder of {COMMIT[:7]}.")
            _run("cmake", "-S", tree, "-B", build, *CMAKE_OPTIONS, remedy=remedy)
            _run("cmake", "--build", build, "--target", "shardbusd", "--parallel", "2",
                 remedy=remedy)
            (build / "complete").touch()
        _run(build / "bin/shardbusd", "--version",
             remedy=f"The cached broker does not start. Delete {build} to rebuild it.")
        return build / "bin/shardbusd"
