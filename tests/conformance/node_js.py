"""Provides a Node.js that can run the TypeScript package. Debian 12 has only version 18."""

import os
import re
import shutil

from toolchain import cached, run

OLDEST = (20, 9)  # the package needs 20.4, and its linter more


def _version():
    if shutil.which("node") is None:
        return None
    return tuple(int(part) for part in re.findall(r"\d+", run("node", "--version"))[:2])


def put_on_path():
    """Keeps a recent `node`; otherwise installs conda-forge's build into the cache."""
    found = _version()
    if found and found >= OLDEST and shutil.which("npm"):
        return
    assert shutil.which("micromamba"), (
        f"the TypeScript tests need Node.js {OLDEST[0]}.{OLDEST[1]} or later with npm, and PATH "
        f"has {'.'.join(map(str, found)) if found else 'none'}; install it from nodejs.org, or "
        "install micromamba, with which the tests fetch it from conda-forge")

    def install(folder):
        run("micromamba", "create", "--yes", "--prefix", folder / "env", "--override-channels",
            "--channel", "conda-forge", f"nodejs>={OLDEST[0]}.{OLDEST[1]},<{OLDEST[0] + 1}")

    os.environ["PATH"] = f"{cached('node', [], install) / 'env/bin'}:{os.environ['PATH']}"
