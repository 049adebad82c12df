"""What a language.py needs to build, lint and install outside the source tree."""

import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or "~/.cache").expanduser() / "shardbus"
UNUSED_SECONDS = 24 * 3600
# Optimising a runner takes longer than the tests that use it, so only a benchmark sets this.
optimise = False


def run(*command, timeout=900, **options):
    """Returns the command's stdout. Fails with all its output unless it exits with 0."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          timeout=timeout, check=False, **options)
    assert done.returncode == 0, f"{command}: exit {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def _fingerprint(sources):
    digest = hashlib.sha256()
    for source in sources:
        for path in sorted(source.rglob("*")) if source.is_dir() else [source]:
            if path.is_file():
                name = str(path.relative_to(source.parent))
                digest.update(name.encode() + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:12]


def cached(name, sources, build):
    """Returns a folder that `build(folder)` has filled, once for each content of `sources`.

    `sources` are paths of files and folders. Builds of this name unused for a day are removed.
    """
    home = CACHE / f"conformance-{name}"
    home.mkdir(parents=True, exist_ok=True)
    folder = home / _fingerprint(sources)
    with open(home / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in parallel
        if not (folder / "built").exists():
            shutil.rmtree(folder, ignore_errors=True)  # what an interrupted run left
            folder.mkdir()
            build(folder)
        (folder / "built").touch()
        for mark in list(home.glob("*/built")):
            if time.time() - mark.stat().st_mtime > UNUSED_SECONDS:
                shutil.rmtree(mark.parent)
    return folder


def readme_blocks(readme, language):
    """Returns the text of each fenced block of that language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", readme.read_text(), re.M | re.S)
