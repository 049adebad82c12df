"""Debian 12's arm64 libraries and conda-forge's GCC runtime, unpacked into a cached folder.

apt runs with a private state, so this needs no root and leaves the machine's packages alone.
"""

import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import tempfile

from daemons import SOURCE
from debian_root import apt_sources
from debs import run
from pypi import CACHE

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
RUNTIME = ["libstdcxx-devel_linux-aarch64=16", "libgcc-devel_linux-aarch64=16"]


def wanted_packages() -> list[str]:
    """Returns the libraries that tests/run installs for a native build, and the C library."""
    setup = (SOURCE / "bin/lib/setup.sh").read_text()
    return [*re.findall(r"^(?:product|tests) +(\S+-dev) ", setup, re.M), "libc6-dev"]


def download(packages: list[str], state: pathlib.Path) -> list[pathlib.Path]:
    """Returns the files of these packages and of all that they depend on."""
    for folder in ("lists/partial", "archives/partial", "sources.list.d"):
        (state / folder).mkdir(parents=True)
    (state / "status").touch()
    (state / "sources.list").write_text("".join(
        f"deb [target=Packages signed-by={KEYRING}] {address} {suite} main\n"
        for suite, address in apt_sources().items()))
    # The machine's settings stay, for its proxy. Its hooks would act on its own state.
    (state / "apt.conf").write_text(f"""
        #clear APT::Architectures;
        #clear APT::Update;
        APT {{ Architecture "arm64"; Architectures {{ "arm64"; }}; }};
        Dir {{ State "{state}"; State::status "{state}/status"; Cache "{state}"; }};
        Dir::Etc {{ SourceList "{state}/sources.list"; SourceParts "{state}/sources.list.d"; }};
        Debug::NoLocking "true";
    """)
    apt = ("apt-get", "-q", "-c", state / "apt.conf")
    run(*apt, "update", "--error-on=any")
    run(*apt, "install", "-y", "--download-only", "--no-install-recommends", *packages)
    return sorted(state.glob("archives/*.deb"))


def unpack(files: list[pathlib.Path], root: pathlib.Path) -> None:
    for file in files:
        run("dpkg-deb", "--extract", file, root)
    # The linker would follow an absolute link out of the folder.
    for link in [path for path in root.rglob("*") if path.is_symlink()]:
        target = link.readlink()
        if target.is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))


def add_runtime(root: pathlib.Path) -> None:
    assert shutil.which("micromamba"), "install micromamba, which fetches GCC's runtime for arm64"
    run("micromamba", "create", "-y", "-p", root / "opt/gcc", "--override-channels",
        "-c", "conda-forge", *RUNTIME)


def sysroot() -> pathlib.Path:
    """Returns the folder, which is made on first use and whenever the list of packages changes."""
    packages = wanted_packages()
    key = hashlib.sha256(" ".join(packages + RUNTIME).encode()).hexdigest()[:12]
    root = CACHE / f"debian-12-arm64-{key}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(root.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # other checkouts share the cache
        if not root.exists():
            unfinished = root.with_suffix(".new")
            shutil.rmtree(unfinished, ignore_errors=True)
            with tempfile.TemporaryDirectory() as state:
                unpack(download(packages, pathlib.Path(state)), unfinished)
            add_runtime(unfinished)
            unfinished.rename(root)
    return root
