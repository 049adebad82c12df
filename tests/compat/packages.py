"""Builds the language packages of a release, or today's, with today's tools and libraries."""

import pathlib
import shutil
import sys

import released

sys.path += [str(released.ROOT / "tests" / name) for name in ("support", "conformance")]
from runners import language  # noqa: E402
from toolchain import cached, run  # noqa: E402

TODAY = "today"


def source(name: str, version: str) -> pathlib.Path:
    return (released.ROOT if version == TODAY else released.source(version)) / "bindings" / name


def typescript(version: str) -> pathlib.Path:
    """Returns a folder that can be linked as `node_modules/shardbus`."""
    current, package = language("typescript").compiled(), source("typescript", version)

    def build(folder: pathlib.Path) -> None:
        shutil.copytree(package, folder, dirs_exist_ok=True)
        (folder / "node_modules").symlink_to((current / "node_modules").resolve())
        run("node_modules/.bin/tsc", "--noCheck", "--declaration", "false", cwd=folder)

    if version == TODAY:
        return current
    return cached("released-typescript", [package, current / "package.json"], build)


def javac(class_path: str, output: pathlib.Path, *files: pathlib.Path) -> None:
    run("javac", *(f"-J{flag}" for flag in language("java").SHORT_LIVED), "-encoding", "UTF-8",
        "-proc:none", "-cp", class_path, "-d", output, *files)


def java(version: str) -> str:
    """Returns a class path."""
    tools, package = language("java"), source("java", version) / "src/main"
    if version == TODAY:
        runner = tools.build()
        return runner[runner.index("-cp") + 1]
    libraries = tools.libraries()
    classes = cached("released-java", [package],
                     lambda folder: javac(libraries, folder, *package.rglob("*.java")))
    return f"{classes}:{libraries}"
