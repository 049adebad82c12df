"""Fails if no test claims a coverage probe. The tests themselves check that they reach it."""

import re
from collections.abc import Iterable

from common import ROOT, blank_out, finish


def unclaimed(definitions: str, transcripts: Iterable[str], sources: Iterable[str]) -> list[str]:
    """Gives the probes that neither a transcript nor the code of a C++ test names."""
    claimed: set[str] = set()
    for text in transcripts:
        claimed.update(re.findall(r"^> probe (\w+)$", text, re.MULTILINE))
    for text in sources:
        if "Mark::" in text:
            claimed.update(re.findall(r"\bMark::(\w+)", blank_out(text)))
    probes = re.findall(r"^SHARDBUS_MARK\(\s*(\w+)", definitions, re.MULTILINE)
    return [name for name in probes if name not in claimed]


def main() -> None:
    names = unclaimed((ROOT / "lib/base/marks.def").read_text(),
                      (path.read_text() for path in ROOT.glob("tests/golden/*/*.txt")),
                      (path.read_text() for path in ROOT.glob("tests/**/*_test.cpp")))
    finish([f"lib/base/marks.def: no test claims the probe {name}" for name in names],
           "Add `> probe NAME` to a transcript, or assert Mark::NAME in a unit test. "
           "If seeds reach it often, list it in tests/sim/probes_test.cpp.")


if __name__ == "__main__":
    main()
