"""Which files the linters look at, and where they keep what outlives a build folder.

As a program, which `tests/run --record` starts, it records HEAD as the last linted commit.
"""

import functools
import os
import pathlib
import subprocess
import sys

from common import ROOT, name_of

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or "~/.cache").expanduser() / "shardbus"
LINTED_COMMIT = ROOT / "tests/tidy/linted_commit.txt"


@functools.cache
def entries(path):
    return [line for line in path.read_text().splitlines() if not line.startswith("#")]


def predates_checks(path):
    return name_of(path) in entries(ROOT / "tests/tidy/predates_checks.txt")


def git(*arguments):
    """The lines that git prints, or None if it fails."""
    done = subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, text=True,
                          check=False)
    return done.stdout.splitlines() if done.returncode == 0 else None


def changed_files():
    """What is new or changed since the last linted commit; None if the history lacks it."""
    changed = git("diff", "--name-only", "--diff-filter=d", entries(LINTED_COMMIT)[0], "--")
    if changed is None:
        return None
    return {ROOT / name for name in changed + git("ls-files", "-o", "--exclude-standard")}


def has_changed(*places):
    """Whether anything in these files and folders may have changed since the last linted commit."""
    changed = git("diff", "--name-only", entries(LINTED_COMMIT)[0], "--", *places)
    return changed != [] or git("ls-files", "-o", "--exclude-standard", "--", *places) != []


def to_check(paths, *rules):
    """The changed ones of `paths`; all of them with --all, or if one of `rules` has changed."""
    changed = None if "--all" in sys.argv or has_changed(*rules) else changed_files()
    return [path for path in paths if changed is None or path in changed]


def record_linted_commit():
    if git("status", "--porcelain") != []:
        raise SystemExit("--record needs a clean git checkout: commit your changes first")
    text = LINTED_COMMIT.read_text()
    LINTED_COMMIT.write_text(text.replace(entries(LINTED_COMMIT)[0], git("rev-parse", "HEAD")[0]))


if __name__ == "__main__":
    record_linted_commit()
