"""Writes each package's error table from its template and include/shardbus/errors.def.

With --check it only compares. lib/wire/PACKAGES.md describes the templates.
"""

import pathlib
import re
import sys
from collections.abc import Iterator

BINDINGS = pathlib.Path(__file__).resolve().parent
REGISTRY = BINDINGS.parent / "include/shardbus/errors.def"
ROW = re.compile(r'^SHARDBUS_ERROR\((\d+), (\w+), (\w+), (true|false), "(.*)"\)$', re.M)
REPEATED = re.compile(r"^@each\n(.*?)^@end\n", re.M | re.S)


def _camel(name: str) -> str:
    return name.title().replace("_", "")


def errors() -> Iterator[dict[str, str]]:
    """Yields the value of each placeholder, for each error."""
    for code, name, retry, happened, sentence in ROW.findall(REGISTRY.read_text()):
        yield {"code": code, "name": name, "Name": _camel(name), "NAME": name.upper(),
               "retry": retry, "Retry": _camel(retry), "RETRY": retry.upper(),
               "happened": happened, "sentence": sentence,
               "Sentence": sentence[0].upper() + sentence[1:]}


def _fill(text: str, error: dict[str, str]) -> str:
    return re.sub(r"@(\w+)@", lambda placeholder: error[placeholder[1]], text)


def expand(template: str) -> str:
    return REPEATED.sub(lambda block: "".join(_fill(block[1], row) for row in errors()), template)


def main() -> int:
    stale = 0
    for template in sorted(BINDINGS.rglob("*.template")):
        table, text = template.with_suffix(""), expand(template.read_text())
        if "--check" not in sys.argv[1:]:
            table.write_text(text)
        elif not table.exists() or table.read_text() != text:
            print(f"{table} is out of date; run {__file__}", file=sys.stderr)
            stale = 1
    return stale


if __name__ == "__main__":
    sys.exit(main())
