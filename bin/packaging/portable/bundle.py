"""The relocatable folder that all three packages of the broker contain."""

import os
import platform
import re
import shutil
from pathlib import Path
from typing import NamedTuple

from notices import GCC_LIBRARIES, write_notices
from steps import ROOT, PackagingError, run

PROGRAMS = ("shardbusd", "shardbusctl")
SUMMARY = "The shardbus broker and its command-line tool"
# Every manylinux system has these. Its C++ runtime is too old, so the compiler's is bundled.
SYSTEM = re.compile(r"ld-linux|lib(c|m|dl|rt|pthread|resolv)\.so")
RUNTIME = "gcc-runtime"  # in the build folder; see ../CMakeLists.txt
COMPONENTS = {"libsqlite3.": "SQLITE", "libpq.": "POSTGRESQL", "libshardbus-http.": "HTTP"}
README = """\
# shardbus-server {version}

{summary}: `shardbusd` and `shardbusctl`, with their libraries.
They need Linux on {machine} with glibc 2.{glibc} or later.
`licenses/INDEX.txt` lists the bundled code.

The package is in no registry. To build it, set `SHARDBUS_URL` to the repository's git URL:

    git clone "$SHARDBUS_URL" shardbus && shardbus/bin/package

Then give the files in `shardbus/build/packages` to `pip install`, `npm install` or `tar -xf`,
as `shardbus/lib/docs/start/installing.md` describes.
"""


class Bundle(NamedTuple):
    folder: Path
    version: str
    glibc: int  # the oldest that it runs on is 2.this


def _libraries(build: Path) -> dict[str, Path]:
    """Returns what the programs load, by the name that they ask for."""
    programs = [build / "bin" / name for name in PROGRAMS]
    for program in programs:
        if not program.is_file():
            raise PackagingError(f"{program} does not exist; build it, or leave out --build")
    if not (build / RUNTIME).is_dir():
        raise PackagingError(f"{build / RUNTIME} does not exist; configure {build} again")
    listed = run("ldd", *programs,
                 env={"PATH": os.defpath, "LD_LIBRARY_PATH": f"{build}/lib:{build / RUNTIME}"})
    if missing := re.search(r"(\S+) => not found", listed):
        raise PackagingError(f"the programs need {missing[1]}; package them where they were built")
    found = {name: Path(path) for name, path in re.findall(r"(\S+) => (.+) \(0x", listed)
             if not SYSTEM.search(name)}
    for prefix, option in COMPONENTS.items():
        if not any(name.startswith(prefix) for name in found):
            raise PackagingError(f"{build} lacks a component; configure it with "
                                 f"-D SHARDBUS_WITH_{option}=ON")
    return found


def _copy(source: Path, target: Path, own: bool) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(0o755)
    if own or source.name in GCC_LIBRARIES:  # Debian's are stripped already
        run("strip", "--strip-unneeded", target)
    # Unlike RUNPATH, RPATH wins over LD_LIBRARY_PATH and is inherited by indirect dependencies.
    if own or run("patchelf", "--print-rpath", target).strip():
        run("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", target)


def _oldest_glibc(folder: Path) -> int:
    """Returns the last number of the oldest glibc that will do."""
    versions = run("objdump", "--private-headers", *folder.glob("bin/*"), *folder.glob("lib/*"))
    versions = versions.replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36")
    return max(map(int, re.findall(r"GLIBC_2\.(\d+)", versions)))


def make_bundle(build: Path, folder: Path) -> Bundle:
    libraries = _libraries(build)
    foreign = {name: path for name, path in libraries.items() if not name.startswith("libshardbus")}
    for name in PROGRAMS:
        _copy(build / "bin" / name, folder / "bin" / name, own=True)
    for name, path in libraries.items():
        _copy(path, folder / "lib" / name, own=name not in foreign)
    version = run(folder / "bin/shardbusd", "--version", env={}).split()[1]
    glibc = _oldest_glibc(folder)
    write_notices(folder / "licenses", foreign, build / RUNTIME / "gcc-runtime.txt")
    shutil.copyfile(ROOT / "LICENSE", folder / "LICENSE")
    (folder / "README.md").write_text(README.format(
        version=version, summary=SUMMARY, machine=platform.machine(), glibc=glibc))
    return Bundle(folder, version, glibc)
