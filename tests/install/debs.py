"""Builds the Debian packages from the build folder, and reads them."""

import os
import pathlib
import re
import subprocess

from daemons import BIN, SOURCE, environment

BUILD = pathlib.Path(os.environ.get("SHARDBUS_BUILD_DIR", BIN.parent))
PACKAGING = SOURCE / "bin/packaging"
SOVERSION = re.search(r"SHARDBUS_SOVERSION (\d+)", (SOURCE / "lib/CMakeLists.txt").read_text())[1]
LIBRARY, HTTP = f"libshardbus{SOVERSION}", f"libshardbus-http{SOVERSION}"
DEVELOPMENT, PROGRAMS = "libshardbus-dev", "shardbus"


def run(*command, status=0, **options):
    """Returns stdout and stderr together. `status` is the exit code that it must have."""
    options = {"env": environment(), "timeout": 900, "input": "", **options}
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False, **options)
    assert done.returncode == status, f"{command} exited with {done.returncode}:\n{done.stdout}"
    return done.stdout


def debian_runtime():
    """Returns the files of Debian's own C++ runtime, which a newer one may hide on this machine."""
    listed = map(pathlib.Path, run("dpkg-query", "--listfiles", "libstdc++6", "libgcc-s1").split())
    files = [path for path in listed if re.fullmatch(r"lib.*\.so[.\d]+", path.name)
             and not path.is_symlink()]
    assert len(files) == 2, files
    return files


def build(folder, *settings):
    """Returns the file of each package by name. A strict umask must not affect them."""
    run("cpack", "--config", BUILD / "CPackConfig.cmake", "-B", folder,
        *(word for setting in settings for word in ("-D", setting)), umask=0o077)
    return {path.name.partition("_")[0]: path for path in folder.glob("*.deb")}


def field(package, name):
    return run("dpkg-deb", "--field", package, name).strip()


def contents(package):
    """Returns the mode and owner of each path, such as "-rw-r--r-- root/root"."""
    rows = (line.split() for line in run("dpkg-deb", "--contents", package).splitlines())
    return {row[5].removeprefix("."): f"{row[0]} {row[1]}" for row in rows}
