"""Builds and lints the wallet's programs in the cache, with the tools of the conformance tests."""

import pathlib
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / name) for name in ("support", "conformance", "compat")]
import packages  # noqa: E402
import pypi  # noqa: E402
from packages import TODAY  # noqa: E402
from runners import language  # noqa: E402
from toolchain import ROOT, cached, run  # noqa: E402

JDBC = "org.postgresql:postgresql:42.7.15"


def _typescript_folder() -> pathlib.Path:
    tools, source = language("typescript"), HERE / "typescript"
    package = tools.checked()

    def install(folder: pathlib.Path) -> None:
        shutil.copy(source / "package.json", folder)
        run(*tools.INSTALL, cwd=folder)

    modules = cached("wallet-pg", [source / "package.json"], install) / "node_modules"

    def compile_all(folder: pathlib.Path) -> None:
        shutil.copytree(package, folder, symlinks=True, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("built", "conformance"))
        shutil.copytree(source, folder / "wallet", ignore=shutil.ignore_patterns("package.json"))
        (folder / "wallet/node_modules").symlink_to(modules)
        run("node_modules/.bin/tsc", "--project", "wallet", cwd=folder)

    return cached("wallet-typescript", [source, package / "dist", package / "package.json"],
                  compile_all)


def typescript(version: str = TODAY) -> list[str]:
    program = _typescript_folder() / "wallet"
    if version == TODAY:
        return ["node", str(program / "wallet.js")]
    package = packages.typescript(version)

    def combine(folder: pathlib.Path) -> None:
        shutil.copytree(program, folder / "wallet", symlinks=True)
        shutil.copytree(package, folder, symlinks=True, dirs_exist_ok=True)

    folder = cached("wallet-released", [program / "wallet.js", package / "dist"], combine)
    return ["node", str(folder / "wallet/wallet.js")]


def _go_folder(version: str = TODAY) -> pathlib.Path:
    source, package = HERE / "go", packages.source("go", version)

    def compile_all(folder: pathlib.Path) -> None:
        shutil.copytree(source, folder / source.relative_to(ROOT))
        shutil.copytree(package, folder / "bindings/go")
        run("go", "build", "-mod=mod", "-buildvcs=false", cwd=folder / source.relative_to(ROOT))

    return cached("wallet-go", [source, package], compile_all) / source.relative_to(ROOT)


def go(version: str = TODAY) -> list[str]:
    return [str(_go_folder(version) / "wallet")]


def java(version: str = TODAY) -> list[str]:
    tools = language("java")
    libraries = tools.libraries()
    sources = [packages.source("java", version) / "src/main", HERE / "java"]

    def download(folder: pathlib.Path) -> None:
        tools.maven(tools.PACKAGE, folder / "target", "dependency:copy", f"-Dartifact={JDBC}",
                    f"-DoutputDirectory={folder}")

    driver = cached(f"wallet-jdbc-{JDBC.rpartition(':')[2]}", [], download)
    classes = cached("wallet-java", sources, lambda into: tools.javac(libraries, into, *sources))
    return ["java", "-cp", f"{classes}:{libraries}:{driver}/*", "WalletBench"]


def python(version: str = TODAY) -> list[str]:
    path = f"{packages.source('python', version)}:{pypi.install('asyncpg==0.32.0')}"
    return ["env", f"PYTHONPATH={path}", sys.executable, str(HERE / "wallet_program.py")]


BUILDERS = {"typescript": typescript, "go": go, "java": java}
PROGRAMS = {"python": python, **BUILDERS}


def lint(name: str) -> None:
    """Building runs the type checkers, and the Java package's Checkstyle includes this folder."""
    BUILDERS[name]()
    if name == "typescript":
        run("node_modules/.bin/eslint", "wallet/wallet.ts", cwd=_typescript_folder())
    elif name == "go":
        language("go").lint_module(_go_folder())
    else:
        language("java").lint()
