"""Runs the tools that packaging uses."""

import subprocess
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]


class PackagingError(Exception):
    """Its text has the cause and the remedy."""


def run(*command: object, **options: Any) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, check=False, **options)
    if done.returncode != 0:
        raise PackagingError(f"{' '.join(words)} failed:\n{done.stdout}{done.stderr}")
    return str(done.stdout)
