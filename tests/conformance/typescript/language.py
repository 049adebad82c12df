"""The TypeScript package. It is built in a copy, so that the checkout gets no node_modules."""

import functools
import json
import pathlib
import shutil

from toolchain import ROOT, cached, readme_blocks, run

HERE = pathlib.Path(__file__).parent
PACKAGE = ROOT / "bindings/typescript"
PARTS = ("src", "examples", "package.json", "tsconfig.json", "eslint.config.js")
# zeromq ships its binaries, so it needs no install script.
INSTALL = ("npm", "install", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund")


def _copy(folder):
    for part in PARTS:
        (shutil.copytree if (PACKAGE / part).is_dir() else shutil.copy)(PACKAGE / part,
                                                                        folder / part)


def _dependencies(with_linter=False):
    def install(folder):
        package = json.loads((PACKAGE / "package.json").read_text())
        package["devDependencies"] = {
            name: version for name, version in package["devDependencies"].items()
            if with_linter or "eslint" not in name}
        (folder / "package.json").write_text(json.dumps(package))
        run(*INSTALL, cwd=folder)

    name = "typescript-modules" if with_linter else "typescript-compiler"
    return cached(name, [PACKAGE / "package.json"], install) / "node_modules"


def _compile(name, modules, projects):
    def compile_all(folder):
        _copy(folder)
        shutil.copytree(HERE, folder / "conformance")
        (folder / "node_modules").symlink_to(modules)
        for project in projects:
            run(modules / ".bin/tsc", "--project", *project.split(), cwd=folder)

    return cached(name, [*(PACKAGE / part for part in PARTS), HERE], compile_all)


@functools.cache
def compiled():
    """Returns the folder of the built package and runner. Checking types is left to `lint`."""
    return _compile("typescript", _dependencies(), [
        ". --noCheck", "conformance --noCheck"])


def checked():
    """Like `compiled`, with the types checked and ESLint installed."""
    return _compile("typescript-checked", _dependencies(with_linter=True), [".", "conformance"])


def build():
    return ["node", compiled() / "dist/conformance/runner.js"]


def lint():
    """Building has run the type checker on all but the example."""
    folder = checked()
    run(folder / "node_modules/.bin/tsc", "--project", "examples", cwd=folder)
    run(folder / "node_modules/.bin/eslint", ".", cwd=folder)


def run_example(folder, address):
    example = readme_blocks(PACKAGE / "README.md", "ts")[0]
    assert example == (PACKAGE / "examples/wallet.ts").read_text()
    source, project = folder / "source", folder / "shop"
    source.mkdir()
    project.mkdir()
    _copy(source)
    (source / "node_modules").symlink_to(_dependencies())
    archive = source / run("npm", "pack", "--silent", cwd=source).split()[-1]
    (project / "package.json").write_text('{"type": "module"}')
    (project / "wallet.ts").write_text(example)
    run(*INSTALL, archive, "typescript@7", "@types/node@26", cwd=project)
    run("node_modules/.bin/tsc", "--strict", "--module", "nodenext", "--types", "node", "wallet.ts",
        cwd=project)
    for total in (5, 10):
        assert run("node", "wallet.js", address, cwd=project) == f"{total}\ninvalid_argument\n"
