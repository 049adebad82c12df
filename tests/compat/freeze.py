"""Writes what the current API has added into the folder of a new release; see README.md."""

import importlib
import json
import os
import pathlib
import sys
import tempfile
import textwrap

import languages
import names
from listers import command_line, cpp, python
from released import ROOT
from v0_1.harness import BIN, PACKAGE


def fields_text(record):
    """Keeps for each label the fields that all its recorded values had."""
    common = {}
    for label, fields in map(json.loads, record.read_text().splitlines()):
        common[label] = common.get(label, set(fields)) & set(fields)
    lines = []
    for label, fields in sorted(common.items()):
        # A field that has a type or contains others needs no entry of its own.
        kept = [one for one in sorted(fields) if not any(
            other.startswith((f"{stem}.", f"{stem}[", f"{one}:"))
            for stem in [one.removesuffix(":list")] for other in fields)]
        lines += [label, *textwrap.wrap(" ".join(kept), 100, initial_indent="  ",
                                        subsequent_indent="  ", break_on_hyphens=False)]
    return "\n".join([*lines, ""])


def main(folder):
    def earlier(name):
        return "".join(path.read_text() for path in folder.parent.glob(f"v[0-9]*/{name}")
                       if path.parent != folder)

    def write(name, listing):
        names.write(folder / name, listing, earlier(name).splitlines())

    sys.path.insert(0, str(PACKAGE))
    write("python.txt", python.listing(importlib.import_module("shardbus")))
    write("python_testing.txt", python.listing(importlib.import_module("shardbus.testing")))
    write("command_line.txt", command_line.listing(BIN))
    (folder / "names.inc").write_text(
        cpp.without_repeats(cpp.source(ROOT / "include"), earlier("names.inc")))
    for name, lister in (("typescript", languages.typescript_names),
                         ("java", languages.java_names)):
        with tempfile.TemporaryDirectory() as scratch:
            write(f"{name}.txt", lister(pathlib.Path(scratch)))
    if record := os.environ.get("COMPAT_RECORD"):
        (folder / "fields.txt").write_text(fields_text(pathlib.Path(record)))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve())
