"""Collects the licences of bundled code from GCC and from the Debian packages it came from."""

import re
import shutil
from collections.abc import Mapping
from pathlib import Path

from steps import ROOT, PackagingError, run

HEADER_ONLY = (ROOT / "bin/packaging/header-only.txt").read_text().split()
GCC_LIBRARIES = ("libgcc_s.so.1", "libstdc++.so.6")
INTRODUCTION = """\
shardbus is under the licence in ../LICENSE. The table names the third-party code in this package.
Its licences are in this folder, and the texts that they cite are in common-licenses.

The libraries are dynamically linked, and you may replace them. To get the source of one, run
`apt-get source SOURCE` on {system}.
The source of GCC's runtime libraries is named in their licence file.

FILE\tLICENCE\tSOURCE
"""


def _owners() -> dict[str, str]:
    """The package of each shared library. One search is as quick as a search for one file."""
    lines = (line.partition(": ") for line in run("dpkg-query", "--search", "*.so*").splitlines())
    return {path: package for package, _, path in lines if not package.startswith("diversion ")}


def _owner(library: Path, owners: Mapping[str, str]) -> str:
    real = str(library.resolve())
    for path in (real, real.removeprefix("/usr")):  # dpkg may know it by the link /lib
        if path in owners:
            return owners[path]
    raise PackagingError(f"{library} belongs to no Debian package, so its licence is unknown; "
                         "build with the system's libraries")


def write_notices(folder: Path, libraries: Mapping[str, Path], gcc_notice: Path) -> None:
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    owners = _owners()
    parts = [(f"lib/{name}", _owner(path, owners)) for name, path in sorted(libraries.items())
             if name not in GCC_LIBRARIES]
    system = re.findall(r'PRETTY_NAME="(.*)"', Path("/etc/os-release").read_text())[0]
    index = INTRODUCTION.format(system=system)
    shutil.copyfile(gcc_notice, folder / gcc_notice.name)
    version = re.findall(r"of GCC (\S+),", gcc_notice.read_text())[0]
    index += "".join(f"lib/{name}\t{gcc_notice.name}\tgcc={version}\n"
                     for name in GCC_LIBRARIES if name in libraries)
    for file, package in parts + [("(compiled in)", package) for package in HEADER_ONLY]:
        name = package.partition(":")[0]
        licence = Path("/usr/share/doc", name, "copyright")
        if not licence.exists():
            raise PackagingError(f"{licence} is missing; run apt-get install --reinstall {name}")
        shutil.copyfile(licence, folder / f"{name}.txt")
        source = run("dpkg-query", "-W", "-f", "${source:Package}=${source:Version}", package)
        index += f"{file}\t{name}.txt\t{source}\n"
    (folder / "INDEX.txt").write_text(index)
