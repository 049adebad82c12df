"""Pinned PyPI packages for tests, installed once into a folder that outlives the build."""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or "~/.cache").expanduser() / "shardbus"
OPENTELEMETRY = ("opentelemetry-api==1.46.2", "opentelemetry-sdk==1.46.2",
                 "opentelemetry-proto==1.46.2")


def install(*requirements):
    """Returns the folder with these packages, as a str for `sys.path` or PYTHONPATH.

    Put it first there: the tests' environment may have other versions of what they depend on.
    """
    key = hashlib.sha256(repr((sorted(requirements), sys.version)).encode()).hexdigest()[:12]
    folder = CACHE / f"pypi-{key}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(folder.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in parallel
        if not (folder / "installed").exists():
            shutil.rmtree(folder, ignore_errors=True)  # what an interrupted run left
            subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-compile",
                            "--target", folder / "packages", *requirements], check=True)
            (folder / "installed").touch()
    return str(folder / "packages")


def opentelemetry():
    """Returns the folder with the OpenTelemetry API, SDK and OTLP definitions."""
    return install(*OPENTELEMETRY)
