"""The Go package. Go keeps its own build and module caches outside the source tree."""

import os
import pathlib

import toolchain
from toolchain import ROOT, cached, readme_blocks, run

HERE = pathlib.Path(__file__).parent
PACKAGE = ROOT / "bindings/go"
STATICCHECK = "v0.8.2"
# Tests share these, because Go compiles its standard library again for each set of flags.
QUICK = {**os.environ, "CGO_CFLAGS": "-O0", "GOGC": "400"}
QUICK_FLAGS = ("-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w")


def build():
    name, flags, variables = (("go-optimised", (), None) if toolchain.optimise
                              else ("go", QUICK_FLAGS, QUICK))

    def compile_runner(folder):
        run("go", "build", *flags, "-buildvcs=false", "-o", folder / "runner", ".", cwd=HERE,
            env=variables)

    sources = [PACKAGE, *sorted(HERE.glob("*.go")), HERE / "go.mod"]
    return [cached(name, sources, compile_runner) / "runner"]


def _staticcheck():
    def install(folder):
        run("go", "install", f"honnef.co/go/tools/cmd/staticcheck@{STATICCHECK}", cwd=folder,
            env={**os.environ, "GOBIN": str(folder)})

    compiler = run("go", "env", "GOVERSION").split()[0]  # it cannot read a newer one's output
    return cached(f"staticcheck-{STATICCHECK}-{compiler}", [], install) / "staticcheck"


def lint_module(module):
    assert run("gofmt", "-d", module) == ""
    run("go", "vet", "./...", cwd=module)
    run(_staticcheck(), "./...", cwd=module)


def lint():
    lint_module(PACKAGE)
    lint_module(HERE)
    run("go", "test", *QUICK_FLAGS, ".", cwd=PACKAGE, env=QUICK)  # needs no node


def run_example(folder, address):
    readme = PACKAGE / "README.md"
    example = readme_blocks(readme, "go")[0]
    assert (PACKAGE / "example/main.go").read_text().endswith(example)
    (folder / "main.go").write_text(example)
    (folder.parent / "shardbus").symlink_to(ROOT)  # in place of the first command, which clones
    commands = "".join(readme_blocks(readme, "sh")).partition("\n")[2]
    assert run("sh", "-ec", commands.replace("127.0.0.1:7400", address), cwd=folder) == "5 true\n"
    assert run("go", "run", ".", address, cwd=folder) == "10 true\n"
