"""Doxygen's input filter: turns a header's plain `//` comments into documentation."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

COMMENT = re.compile(r'((?:[^"/]|"(?:[^"\\]|\\.)*"|/(?!/))*)//(.*)')
NOT_FOR_READERS = re.compile(r" (namespace\b|NOLINT|IWYU|clang-format|---)")
ERROR_LIST = re.compile(
    r'#define SHARDBUS_ERROR\(.*?\)[\s\\]*(?:(\w+)##)?name = \(number\),\n#include "(.*)"')
ERROR = re.compile(r'^SHARDBUS_ERROR\((\d+), (\w+), .*?"(.*)"\)$', re.M)
INCLUDE = Path(__file__).resolve().parents[3] / "include"


def enumerators(found: re.Match[str]) -> str:
    """Doxygen does not follow an #include inside an enum."""
    errors = ERROR.findall((INCLUDE / found[2]).read_text(encoding="utf-8"))
    return "\n".join(f"{found[1] or ''}{name} = {number},  // {text}"
                     for number, name, text in errors)


def as_markup(text: str) -> str:
    text = re.sub(r'[\\@&<>#%"]|--|(?<=>)::', r"\\\g<0>", text)
    text = re.sub(r"`([^`]+)`", r"<tt>\1</tt>", text)
    starts_a_line = re.match(r"  | (Errors|Threads|Ownership):", text)
    return f" <br>{text}" if starts_a_line else text


def marked(source: str) -> Iterator[str]:
    yield "/// @file\n///"
    trailing_column = None  # a comment after code continues in the same column
    for line in ERROR_LIST.sub(enumerators, source).splitlines():
        found = COMMENT.fullmatch(line)
        if not found or NOT_FOR_READERS.match(found[2]):
            trailing_column = None
            yield found[1] if found else line
            continue
        code, text = found.groups()
        trails = code.strip() or len(code) == trailing_column
        trailing_column = len(code) if trails else None
        yield f"{code}///{'<' if trails else ''}{as_markup(text)}"


if __name__ == "__main__":
    print(*marked(Path(sys.argv[1]).read_text(encoding="utf-8")), sep="\n")
