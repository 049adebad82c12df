#!/usr/bin/env python3
"""Copies the version from include/shardbus/version.hpp into the files that need it as a literal.

A language package must install from a copy of its own folder, so it cannot read the header.
"""

import argparse
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCE = "include/shardbus/version.hpp"
MAVEN = r"<artifactId>shardbus</artifactId>\s*<version>"
# For each file, a pattern for the text directly before its version.
BEFORE_VERSION = {
    SOURCE: ' kVersion = "',
    "bin/packaging/kubernetes.yaml": r"image: \S+/shardbus:",
    "bindings/go/version.go": 'const Version = "',
    "bindings/java/README.md": MAVEN,
    "bindings/java/pom.xml": MAVEN,
    "bindings/java/src/main/java/io/shardbus/ProcessInfo.java": 'VERSION = "',
    "bindings/typescript/src/process.ts": 'VERSION = "',
    "bindings/python/shardbus/version.py": '__version__ = "',
    "bindings/typescript/README.md": "typescript/shardbus-",
    "bindings/typescript/package.json": '"version": "',
}


def split_at_version(name: str) -> tuple[str, str, str]:
    """Returns the file's text before the version, the version, and the text after it."""
    text = (ROOT / name).read_text(encoding="utf-8")
    found = list(re.finditer(BEFORE_VERSION[name] + r"(\d+\.\d+\.\d+)", text))
    if len(found) != 1:
        sys.exit(f"{name}: expected one version, found {len(found)}; correct the file, or its "
                 f"pattern in {__file__}")
    return text[:found[0].start(1)], found[0][1], text[found[0].end(1):]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true",
                        help="write nothing, and exit 1 if a copy differs")
    check = parser.parse_args().check
    _, version, _ = split_at_version(SOURCE)
    status = 0
    for name in BEFORE_VERSION:
        before, copy, after = split_at_version(name)
        if copy == version:
            continue
        if check:
            print(f"{name} has version {copy}, not {version}; run {__file__}", file=sys.stderr)
            status = 1
        else:
            (ROOT / name).write_text(before + version + after, encoding="utf-8")
    return status


if __name__ == "__main__":
    sys.exit(main())
