"""What `dev` prints. File names and exceptions cannot control the terminal."""

import sys

from ..printable import printable


def say(line: str) -> None:
    print(printable(line), flush=True)


def warn(text: str) -> None:
    print("\n".join(map(printable, text.split("\n"))), file=sys.stderr, flush=True)
