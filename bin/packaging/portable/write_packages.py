"""For bin/package: write_packages.py BUILD OUT KIND ..."""

import json
import os
import platform
import shutil
import sys
import tempfile
from pathlib import Path

from bundle import PROGRAMS, SUMMARY, Bundle, make_bundle
from steps import ROOT, PackagingError, run

HERE = Path(__file__).parent
PYTHON = (ROOT / ".python-version").read_text().strip()


def copy_binding(language: str, work: Path) -> Path:
    """Building in a copy keeps old output out of the package, and new output out of the source."""
    shutil.copytree(ROOT / "bindings" / language, work / language, copy_function=shutil.copyfile,
                    ignore=shutil.ignore_patterns("build", "dist", "node_modules", "*.egg-info"))
    shutil.copyfile(ROOT / "LICENSE", work / language / "LICENSE")
    return work / language


def write_archive(bundle: Bundle, work: Path) -> None:
    name = f"shardbus-{bundle.version}-linux-{platform.machine()}"
    shutil.copytree(bundle.folder, work / name)
    run("tar", "--owner=0", "--group=0", "--sort=name", "-czf", f"{name}.tar.gz", name, cwd=work)


def write_wheels(bundle: Bundle, work: Path) -> None:
    tree = work / "server-wheel"
    shutil.copytree(bundle.folder, tree / "shardbus_server")
    shutil.copyfile(HERE / "shardbus_server.py", tree / "shardbus_server/__init__.py")
    info = tree / f"shardbus_server-{bundle.version}.dist-info"
    info.mkdir()
    shutil.copy(bundle.folder / "LICENSE", info)
    (info / "METADATA").write_text(
        f"Metadata-Version: 2.1\nName: shardbus-server\nVersion: {bundle.version}\n"
        f"Summary: {SUMMARY}\nLicense: Apache-2.0, and those in shardbus_server/licenses\n"
        f"Requires-Python: >={PYTHON}\nDescription-Content-Type: text/markdown\n\n"
        + (bundle.folder / "README.md").read_text())
    (info / "WHEEL").write_text(
        "Wheel-Version: 1.0\nGenerator: shardbus\nRoot-Is-Purelib: false\n"
        f"Tag: py3-none-manylinux_2_{bundle.glibc}_{platform.machine()}\n")
    (info / "entry_points.txt").write_text(
        "[console_scripts]\n" + "".join(f"{name} = shardbus_server:{name}\n" for name in PROGRAMS))
    run(sys.executable, "-m", "venv", work / "venv")
    python = work / "venv/bin/python"
    run(python, "-m", "pip", "install", "wheel")
    run(python, "-m", "wheel", "pack", tree, cwd=work)
    run(python, "-m", "pip", "wheel", "--no-deps", copy_binding("python", work), cwd=work)


def write_npm_packages(bundle: Bundle, work: Path) -> None:
    server = work / "server-npm"
    shutil.copytree(bundle.folder, server)
    shutil.copytree(HERE / "npm", server, dirs_exist_ok=True, copy_function=shutil.copyfile)
    (server / "package.json").write_text(json.dumps({
        "name": "shardbus-server", "version": bundle.version, "description": SUMMARY,
        "license": "SEE LICENSE IN licenses/INDEX.txt", "main": "index.js", "types": "index.d.ts",
        # npm links to the programs themselves, so no launcher has to pass signals on.
        "bin": {name: f"bin/{name}" for name in PROGRAMS},
        "os": ["linux"], "cpu": [run("node", "-p", "process.arch").strip()], "libc": ["glibc"],
    }, indent=2))
    client = copy_binding("typescript", work)
    run("npm", "install", "--include=dev", "--ignore-scripts", "--no-audit", cwd=client)
    for folder in (server, client):
        run("npm", "pack", "--ignore-scripts=false", "--pack-destination", work, cwd=folder)


KINDS = {
    "archive": (write_archive, [f"shardbus-[0-9]*-linux-{platform.machine()}.tar.gz"]),
    "python": (write_wheels, ["shardbus-[0-9]*.whl", f"shardbus_server-*{platform.machine()}.whl"]),
    "npm": (write_npm_packages, ["shardbus-[0-9]*.tgz", "shardbus-server-[0-9]*.tgz"]),
}


def main(build: str, out: str, *kinds: str) -> None:
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        bundle = make_bundle(Path(build).resolve(), work / "bundle")
        for kind in dict.fromkeys(kinds):
            write, patterns = KINDS[kind]
            write(bundle, work)
            for pattern in patterns:
                (made,) = work.glob(pattern)
                for earlier in Path(out).glob(pattern):  # `pip install *.whl` takes one version
                    earlier.unlink()
                print(shutil.move(made, out), flush=True)
    print(f"The broker needs Linux on {platform.machine()} with glibc 2.{bundle.glibc} or later.")


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except (PackagingError, OSError) as error:
        sys.exit(f"error: {error}")
