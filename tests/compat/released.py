"""Provides the source and the broker of each release, cached between test runs."""

import contextlib
import fcntl
import importlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

COMMITS = {
    "0.1.0": "7f0f6a10776a824ed2263612a6c311dbe0182507",
    "0.2.0": "0637e4f05b9ee751dd507b22116011af8205324a",
    "0.3.0": "9db416879a25423b03f1cbd8d6c67ee17d1faf75",
}
OLDEST = "0.1.0"
ROOT = pathlib.Path(__file__).resolve().parents[2]
CMAKE_OPTIONS = (
    "-GNinja",
    "-DCMAKE_BUILD_TYPE=Debug",
    # Releases build with -Werror; -w keeps them building when compilers gain warnings.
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
def _locked_cache(release):
    """Tests that run in parallel share the cache, so only one of them fills it."""
    home = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    cache = home.resolve() / "shardbus" / f"release-{COMMITS[release][:7]}"
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield cache


def _adapt_to_current_python(tree):
    """A thread of 0.1.0 has a private `_context`, and so has `threading.Thread` by now."""
    link = tree / "bindings/python/shardbus/link.py"
    link.write_text(link.read_text().replace("self._context", "self._zmq_context"))


def source(release=OLDEST):
    """Returns the released source tree."""
    with _locked_cache(release) as cache:
        if not (cache / "source").exists():
            with tempfile.TemporaryDirectory(dir=cache) as scratch:
                archive = f"{scratch}/source.tar"
                _run("git", "-C", ROOT, "archive", "--prefix=source/", "-o", archive,
                     COMMITS[release],
                     remedy=f"Cannot read the commit of release {release}. Run the tests in a "
                            "full git clone; in a shallow one, run `git fetch --unshallow`.")
                _run("tar", "-xf", archive, "-C", scratch,
                     remedy=f"Cannot unpack release {release}. Check the free space in {cache}.")
                if release == "0.1.0":
                    _adapt_to_current_python(pathlib.Path(scratch, "source"))
                os.rename(f"{scratch}/source", cache / "source")
        return cache / "source"


def package(release=OLDEST):
    """Returns the folder that holds the released Python package."""
    return source(release) / "bindings/python"


def import_package(release):
    sys.path.insert(0, str(package(release)))
    module = importlib.import_module("shardbus")
    assert pathlib.Path(module.__file__).is_relative_to(package(release)), (
        "another version of the package is already imported; run this file in its own process")
    return module


def shardbusd(release=OLDEST):
    """Returns the released broker, building it if necessary."""
    variable = "COMPAT_OLD_BUILD_" + "_".join(release.split(".")[:2])
    override = f"set {variable} to a build folder of {COMMITS[release][:7]}"
    if existing := os.environ.get(variable):
        program = pathlib.Path(existing).resolve() / "bin/shardbusd"
        _run(program, "--version", remedy=f"Either {override}, or unset it.")
        return program
    tree = source(release)
    with _locked_cache(release) as cache:
        build = cache / "build"
        # Release 0.2.0 leaves out its HTTP component without this header, which --full installs.
        with_http = release == "0.2.0" and pathlib.Path("/usr/include/httplib.h").exists()
        complete = build / ("complete-with-http" if with_http else "complete")
        if not complete.exists():
            shutil.rmtree(build, ignore_errors=True)
            remedy = f"Cannot build release {release}. Fix the cause below, or {override}."
            _run("cmake", "-S", tree, "-B", build, *CMAKE_OPTIONS, remedy=remedy)
            _run("cmake", "--build", build, "--target", "shardbusd", "--parallel", "2",
                 remedy=remedy)
            complete.touch()
        _run(build / "bin/shardbusd", "--version",
             remedy=f"The cached broker does not start. Delete {build} to rebuild it.")
        return build / "bin/shardbusd"


def shardbusctl(release):
    """Returns the released tool, building it if necessary."""
    program = shardbusd(release).with_name("shardbusctl")
    with _locked_cache(release):
        if not program.exists():
            _run("cmake", "--build", program.parents[1], "--target", "shardbusctl", "--parallel",
                 "2", remedy=f"Cannot build the tool of release {release}. Fix the cause below.")
    return program
