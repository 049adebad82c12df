"""Builds the frozen TypeScript, Go and Java programs against what tests/conformance has built.

Each function fills an empty folder. It returns the command that runs the program, or the listing
of the package's names. COMPAT_SOURCE selects the packages of another source tree.
"""

import os
import pathlib
import shutil
import sys

from released import ROOT

SOURCE = pathlib.Path(os.environ.get("COMPAT_SOURCE", ROOT))
LISTERS = pathlib.Path(__file__).resolve().parent / "listers"

sys.path += [str(SOURCE / "tests/support"), str(SOURCE / "tests/conformance")]
from runners import language  # noqa: E402
from toolchain import run  # noqa: E402


def _listing(output):
    rows = (line.split("\t") for line in output.splitlines())
    return {name: facts for name, *facts in rows}


def _install_typescript(folder):
    built = language("typescript").compiled()
    package = folder / "node_modules/shardbus"
    shutil.copytree(built / "dist", package / "dist")
    shutil.copy(built / "package.json", package)
    (package / "node_modules").symlink_to(built / "node_modules")
    for tool in ("typescript", "@types"):
        (folder / "node_modules" / tool).symlink_to(built / "node_modules" / tool)
    (folder / "package.json").write_text('{"type": "module"}')


def typescript_names(folder):
    _install_typescript(folder)
    shutil.copy(LISTERS / "typescript.cjs", folder)
    return _listing(run("node", "--no-opt", "typescript.cjs", cwd=folder))


def typescript(frozen, folder):
    _install_typescript(folder)
    shutil.copy(frozen / "program.ts", folder)
    run("node_modules/shardbus/node_modules/.bin/tsc", "--strict", "--skipLibCheck",
        "--module", "nodenext", "--lib", "esnext", "--types", "node", "program.ts", cwd=folder)
    return ["node", folder / "program.js"]


def go(frozen, folder):
    language("go").build()  # fills Go's cache, so that two tests never compile the package at once
    for path in (*frozen.glob("*.go"), *(SOURCE / "tests/conformance/go").glob("go.*")):
        shutil.copy(path, folder)
    run("go", "mod", "edit", "-replace", f"shardbus={SOURCE}/bindings/go", cwd=folder)
    go = language("go")  # in the tree of 0.2.0 it has no quick settings
    run("go", "build", *getattr(go, "QUICK_FLAGS", ()), "-buildvcs=false", "-o", "program",
        cwd=folder, env=getattr(go, "QUICK", None))
    return [folder / "program"]


def _compile_java(source, folder):
    """Returns the command that runs the source's class, and the folder of the package's classes."""
    tools = language("java")
    runner = tools.build()
    path = runner[runner.index("-cp") + 1]
    run("javac", *(f"-J{flag}" for flag in tools.SHORT_LIVED), "-proc:none", "-cp", path,
        "-d", folder, source)
    return (["java", *tools.SHORT_LIVED, "-cp", f"{folder}:{path}", source.stem],
            pathlib.Path(path.split(":")[0]))


def java_names(folder):
    command, classes = _compile_java(LISTERS / "Names.java", folder)
    return _listing(run(*command, *(".".join(file.relative_to(classes).with_suffix("").parts)
                                    for file in classes.glob("io/shardbus/**/*.class"))))


def java(frozen, folder):
    return _compile_java(frozen / "Program.java", folder)[0]
