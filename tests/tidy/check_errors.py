"""Checks the form of the error registry, from which bindings/generate_errors.py writes tables."""

import re

from common import ROOT, finish

REGISTRY = ROOT / "include/shardbus/errors.def"
ROW = re.compile(r"^SHARDBUS_ERROR\((\d+), (\w+), (\w+), (\w+),\s*\"([^\"]*)\"\)", re.MULTILINE)
RETRY = ("no", "same_call", "after_refresh")


def rows():
    for number, name, retry, may, _ in ROW.findall(REGISTRY.read_text()):
        yield {"number": int(number), "name": name, "retry": retry, "bool": may}


def check_registry(table):
    """Yields what is wrong with the registry itself."""
    if len(table) != REGISTRY.read_text().count("\nSHARDBUS_ERROR("):
        yield "errors.def: a row has not the form SHARDBUS_ERROR(1, name, retry, bool, \"text\")"
    for key in ("number", "name"):
        values = [row[key] for row in table]
        for value in sorted({value for value in values if values.count(value) > 1}):
            yield f"errors.def: {key} {value} is used twice"
    for row in table:
        if row["retry"] not in RETRY or row["bool"] not in ("true", "false"):
            yield f"errors.def: {row['name']}: retry is one of {RETRY}, then true or false"


def main():
    finish(list(check_registry(list(rows()))), "Correct include/shardbus/errors.def")


if __name__ == "__main__":
    main()
