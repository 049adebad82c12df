"""The Python package. The runner imports it from the checkout."""

import pathlib
import re
import shutil
import subprocess
import sys

from toolchain import ROOT, readme_blocks, run

HERE = pathlib.Path(__file__).parent
PACKAGE = ROOT / "bindings/python"


def build():
    return ["env", f"PYTHONPATH={PACKAGE}", sys.executable, HERE / "runner.py"]


def lint():
    """tests/tidy runs ruff and mypy on all Python files; only the error table is left."""
    run(sys.executable, PACKAGE / "generate_errors.py", "--check")


def run_example(folder, address):
    shutil.copytree(PACKAGE, folder / "source")  # pip builds in the source folder
    run(sys.executable, "-m", "venv", folder / "venv")
    run(folder / "venv/bin/pip", "install", "-q", folder / "source")
    readme = PACKAGE / "README.md"
    (folder / "wallet.py").write_text(readme_blocks(readme, "python")[0])
    worker, ask = ([folder / "venv/bin/python", "-m", "shardbus", "--connect", address,
                    *words.split()]
                   for words in re.findall(r"^python3 -m shardbus (.*wallet.*)$",
                                           readme_blocks(readme, "sh")[1], re.M))
    with subprocess.Popen(worker, cwd=folder) as process:
        try:
            assert [run(*ask, "--timeout", "60", cwd=folder) for _ in range(2)] == ["5\n", "10\n"]
        finally:
            process.kill()
