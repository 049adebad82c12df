"""Collects the licences of bundled code from the Debian packages that it came from."""

import re
import shutil
from collections.abc import Mapping
from pathlib import Path

from steps import ROOT, PackagingError, run

HEADER_ONLY = (ROOT / "bin/packaging/header-only.txt").read_text().split()
INTRODUCTION = """\
shardbus is under the licence in ../LICENSE. The table names the third-party code in this package.
Its licences are in this folder, and the texts that they cite are in common-licenses.

The libraries are dynamically linked, and you may replace them. To get the source of one, run
`apt-get source SOURCE` on {system}.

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


def write_notices(folder: Path, libraries: Mapping[str, Path]) -> None:
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    owners = _owners()
    parts = [(f"lib/{name}", _owner(path, owners)) for name, path in sorted(libraries.items())]
    system = re.findall(r'PRETTY_NAME="(.*)"', Path("/etc/os-release").read_text())[0]
    index = INTRODUCTION.format(system=system)
    for file, package in parts + [("(compiled in)", package) for package in HEADER_ONLY]:
        name = package.partition(":")[0]
        licence = Path("/usr/share/doc", name, "copyright")
        if not licence.exists():
            raise PackagingError(f"{licence} is missing; run apt-get install --reinstall {name}")
        shutil.copyfile(licence, folder / f"{name}.txt")
        source = run("dpkg-query", "-W", "-f", "${source:Package}=${source:Version}", package)
        index += f"{file}\t{name}.txt\t{source}\n"
    (folder / "INDEX.txt").write_text(index)
