"""Runs ruff on new Python files, and mypy on those of them that are not tests.

Without --all, a tool runs only if its files or rules have changed since the last linted commit.
"""

import hashlib
import subprocess
import sys

from common import ROOT, finish, name_of, project_files
from scope import CACHE, has_changed, predates_checks, to_check

RULES = (__file__, "*ruff.toml", ".mypy.ini", "tests/tidy/requirements.txt",
         "tests/tidy/predates_checks.txt")


def tools():
    """Installs the pinned linters once (Debian 12 has no ruff) and returns their folder."""
    requirements = ROOT / "tests/tidy/requirements.txt"
    key = hashlib.sha256(requirements.read_bytes() + sys.version.encode()).hexdigest()[:12]
    folder = CACHE / f"linters-{key}"
    if not (folder / "installed").exists():
        subprocess.run([sys.executable, "-m", "venv", "--clear", folder], check=True)
        subprocess.run([folder / "bin/pip", "install", "-q", "--no-compile", "-r", requirements],
                       check=True)
        (folder / "installed").touch()
    return folder / "bin"


def is_python(path):
    if path.suffix:
        return path.suffix in (".py", ".pyi")
    first_line = path.read_bytes().partition(b"\n")[0]
    return first_line.startswith(b"#!") and b"python" in first_line


def check(names):
    """Yields the output of each tool that finds something."""
    sources = [name for name in names if not name.startswith("tests/")]
    for tool, options, files in (
            ("ruff", ["check", "--no-cache"], names),
            ("mypy", ["--scripts-are-modules", "--cache-dir", CACHE / "mypy"], sources)):
        print(f"{tool}: {len(files)} files")
        if not files:
            continue
        done = subprocess.run([tools() / tool, *options, *files], cwd=ROOT, capture_output=True,
                              text=True, check=False)
        if done.returncode != 0:
            yield done.stdout + done.stderr


def main():
    new = [path for path in project_files() if is_python(path) and not predates_checks(path)]
    # A change to one module, even an old or deleted one, can break the types of any other.
    if not has_changed("*.py", "*.pyi", ":!tests"):
        new = to_check(new, *RULES)
    finish(list(check([name_of(path) for path in new])), "Rules: .ruff.toml and .mypy.ini.")


if __name__ == "__main__":
    main()
