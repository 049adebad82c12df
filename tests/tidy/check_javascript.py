"""Runs ESLint and TypeScript's checker on the source of the web console."""

import hashlib
import shutil
import subprocess

from common import ROOT, finish
from scope import CACHE

CONSOLE = ROOT / "lib/http/console"
SETTINGS = [ROOT / "tests/tidy/package.json", ROOT / "tests/tidy/eslint.config.mjs"]


def tools():
    """Installs the pinned linters once and returns their folder."""
    key = hashlib.sha256(b"".join(path.read_bytes() for path in SETTINGS)).hexdigest()[:12]
    folder = CACHE / f"javascript-{key}"
    if not (folder / "installed").exists():
        folder.mkdir(parents=True, exist_ok=True)
        for path in SETTINGS:
            shutil.copy(path, folder)
        subprocess.run(["npm", "install", "--include=dev", "--ignore-scripts", "--no-audit",
                        "--no-fund", "--loglevel=error"], cwd=folder, check=True)
        (folder / "installed").touch()
    return folder


def check(folder):
    """Yields the output of each tool that finds something."""
    programs = tools() / "node_modules/.bin"
    for command in ([programs / "eslint", "--config", tools() / "eslint.config.mjs", "."],
                    [programs / "tsc", "--project", "jsconfig.json"]):
        print(f"{command[0].name}: {len(list(folder.glob('*.js')))} files")
        done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            yield done.stdout + done.stderr


def main():
    finish(list(check(CONSOLE)),
           "Rules: tests/tidy/eslint.config.mjs and lib/http/console/jsconfig.json.")


if __name__ == "__main__":
    main()
