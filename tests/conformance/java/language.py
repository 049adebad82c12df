"""The Java package. Maven's repository and all build output are in the cache."""

import os
import pathlib
import re
import shlex
import shutil

import toolchain
from daemons import BIN
from toolchain import CACHE, ROOT, cached, readme_blocks, run

HERE = pathlib.Path(__file__).parent
PACKAGE = ROOT / "bindings/java"
SHORT_LIVED = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmn64m",
               "-XX:CompileThresholdScaling=4")
ALLOW_UNSAFE = "--sun-misc-unsafe-memory-access=allow"  # as the README advises, for msgpack-core


def maven(project, output, *arguments):
    return run(
        "mvn", "--batch-mode", "--no-transfer-progress", "--file", project / "pom.xml",
        f"-Dmaven.repo.local={CACHE / 'maven'}", f"-Dshardbus.output={output}", *arguments,
        cwd=output.parent, env={**os.environ, "MAVEN_OPTS": " ".join(SHORT_LIVED)})


def libraries():
    """Returns the class path of the package's dependencies."""
    def resolve(folder):
        # dependency:build-classpath would download three times as many files.
        log = maven(PACKAGE, folder / "target", "-X", "compiler:compile", "-Dmaven.main.skip")
        found = re.search(r"compilePath = \[.*?, (.*)\]", log)
        assert found, f"the compiler plugin did not log its compilePath:\n{log}"
        (folder / "classpath").write_text(found[1].replace(", ", ":"))

    return (cached("java-libraries", [PACKAGE / "pom.xml"], resolve) / "classpath").read_text()


def javac(class_path, output, *folders):
    run("javac", *(f"-J{flag}" for flag in SHORT_LIVED), "--release", "25", "-Xlint:all",
        "-Werror", "-cp", class_path, "-d", output,
        *(path for folder in folders for path in folder.rglob("*.java")))


def build():
    path, sources = libraries(), [PACKAGE / "src/main", HERE]
    classes = cached("java", sources, lambda folder: javac(path, folder, *sources))
    flags = ["-XX:+UseSerialGC"] if toolchain.optimise else SHORT_LIVED
    return ["java", *flags, ALLOW_UNSAFE, "-cp", f"{classes}:{path}", "Runner"]


def lint():
    """Runs Checkstyle, javac's warnings and the unit tests, once for each state of the sources."""
    def check(folder):
        maven(PACKAGE, folder / "target", "checkstyle:check", "test")

    build()
    sources = [PACKAGE, HERE, HERE.with_name("java_guests"), ROOT / "tests/vectors",
               ROOT / "tests/bench/wallet/java"]
    cached("java-lint", sources, check)


def run_example(folder, address):
    """The installation also runs the package's tests that need a node."""
    maven(PACKAGE, folder / "package", "install", "-Dtest=ApplicationCheck",
          f"-Dshardbus.daemon={BIN / 'shardbusd'}")
    readme, project = PACKAGE / "README.md", folder / "wallet"
    example = PACKAGE / "examples/Wallet.java"
    assert readme_blocks(readme, "java")[0] in example.read_text()
    (project / "src/main/java").mkdir(parents=True)
    shutil.copy(example, project / "src/main/java")
    (project / "pom.xml").write_text(readme_blocks(readme, "xml")[0])
    prepare, start = map(shlex.split, readme_blocks(readme, "sh")[1].splitlines())
    maven(project, project / "target", *prepare[1:])
    outputs = [run(*start[:-1], address, cwd=project) for _ in range(2)]
    assert outputs == ["Balance[total=5]\n", "Balance[total=10]\n"]
