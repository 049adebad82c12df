"""The Java package in a program that decides its surroundings: Spring Boot, modules or Kotlin."""

import json
import pathlib
import re
from collections.abc import Iterator

import pytest
from daemons import Daemon, free_port
from java_values_test import run_cases
from runners import language
from toolchain import run

java = language("java")
GUESTS = pathlib.Path(__file__).parent / "java_guests"
SHOP = GUESTS / "shop/Shop.java"
JAVA = ("java", *java.SHORT_LIVED)
POM = (java.PACKAGE / "pom.xml").read_text()
DEPENDENCIES = POM[POM.index("<dependencies>"):POM.index("<build>")]
MODULES = "requires com.fasterxml.jackson.databind; requires com.fasterxml.jackson.datatype.jdk8;" \
          " requires org.zeromq.jeromq;"
KOTLIN = "2.4.21"


def dependency(group: str, name: str, version: str) -> str:
    return (f"<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId>"
            f"<version>{version}</version></dependency>")


def resolve(folder: pathlib.Path, content: str) -> str:
    """Returns the class path that Maven chooses for a project with this content."""
    (folder / "pom.xml").write_text(
        "<project><modelVersion>4.0.0</modelVersion><groupId>example</groupId>"
        f"<artifactId>guest</artifactId><version>1</version>{content}</project>")
    java.maven(folder, folder / "target", "-Dmdep.outputFile=classpath", "-DincludeScope=runtime",
               "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath")
    return (folder / "classpath").read_text()


def classes() -> str:
    return java.build()[-2].split(":")[0]


def under_spring_boot(folder: pathlib.Path, version: str, properties: str = "") -> str:
    # Boot manages the version of an indirect dependency, as it does for one without a version.
    managed = re.sub(r"<version>2\.[\d.]+</version>", "", DEPENDENCIES)
    return resolve(folder, "<parent><groupId>org.springframework.boot</groupId><artifactId>"
                   f"spring-boot-starter-parent</artifactId><version>{version}</version></parent>"
                   f"<properties>{properties}</properties>{managed}")


def run_guest(libraries: str, address: str) -> str:
    return run(*JAVA, "-cp", f"{classes()}:{libraries}", SHOP, address)


def assert_passed(failures: dict[str, str]) -> None:
    assert failures
    if failed := [f"{case}: {trace}" for case, trace in failures.items() if trace]:
        pytest.fail("\n".join(failed), pytrace=False)


@pytest.fixture(name="address")
def fixture_address() -> Iterator[str]:
    address = f"tcp://127.0.0.1:{free_port()}"
    with Daemon("--testing", listen=address) as node:
        node.ready()
        yield address


@pytest.mark.parametrize(("boot", "jackson"), [("3.2.12", "2.16.2"), ("3.3.13", ""), ("4.2.0", "")])
def test_all_values_under_spring_boot(tmp_path: pathlib.Path, boot: str, jackson: str) -> None:
    libraries = under_spring_boot(
        tmp_path, boot, jackson and f"<jackson-bom.version>{jackson}</jackson-bom.version>")
    assert_passed(run_cases([*JAVA, "-cp", f"{classes()}:{libraries}"], tmp_path))


def test_too_old_a_spring_boot_is_told_what_to_set(tmp_path: pathlib.Path, address: str) -> None:
    output = run_guest(under_spring_boot(tmp_path, "3.2.12"), address)
    assert re.match(r"CONFIG_MISMATCH .*Jackson 2\.16.*jackson-bom\.version", output)


def test_too_old_a_format_is_named(tmp_path: pathlib.Path, address: str) -> None:
    older = re.sub(r"<version>0\.9\.\d+<", "<version>0.9.8<", DEPENDENCIES)
    output = run_guest(resolve(tmp_path, older), address)
    assert re.match(r"CONFIG_MISMATCH .*jackson-dataformat-msgpack 0\.9\.12", output)


@pytest.mark.parametrize("library", ["jeromq", "msgpack-core", "jackson-datatype-jdk8"])
def test_a_missing_library_is_named(address: str, library: str) -> None:
    rest = ":".join(jar for jar in java.libraries().split(":") if f"/{library}/" not in jar)
    assert re.match(f"CONFIG_MISMATCH .*{library}", run_guest(rest, address))


@pytest.mark.parametrize(("declarations", "libraries_are_modules", "expected"), [
    (f"{MODULES} opens shop;", True, "sold 1"),
    ("opens shop;", False, "sold 1"),
    ("opens shop;", True, MODULES),
    (MODULES, True, "opens shop"),
    (f"{MODULES} opens shop to io.shardbus;", True, "opens shop"),
    (f"{MODULES} opens shop to com.fasterxml.jackson.databind;", True, "opens shop"),
], ids=["complete", "class_path", "no_requires", "closed", "closed_to_jackson", "closed_to_us"])
def test_as_a_module(tmp_path: pathlib.Path, address: str, declarations: str,
                     libraries_are_modules: bool, expected: str) -> None:
    jar, descriptor = tmp_path / "io.shardbus.jar", tmp_path / "module-info.java"
    assert f"<Automatic-Module-Name>{jar.stem}<" in POM
    run("jar", "--create", "--file", jar, "-C", classes(), "io")
    descriptor.write_text(f"module shop {{ requires io.shardbus; {declarations} }}")
    libraries, output = java.libraries(), tmp_path / "shop"
    paths = (["-p", f"{output}:{jar}:{libraries}"] if libraries_are_modules
             else ["-p", f"{output}:{jar}", "-cp", libraries])
    # Maven compiles with the libraries that a module does not require on the class path.
    run("javac", *paths, "-cp", libraries, "-d", output, descriptor, SHOP)
    assert expected in run(*JAVA, *paths, "-m", "shop/shop.Shop", address)


def test_kotlin(tmp_path: pathlib.Path) -> None:
    def fetch(*library: str) -> str:
        return resolve(tmp_path, f"<dependencies>{dependency(*library)}</dependencies>")

    compiler = fetch("org.jetbrains.kotlin", "kotlin-compiler-embeddable", KOTLIN)
    module = fetch("com.fasterxml.jackson.module", "jackson-module-kotlin", "2.23.0")
    path = f"{classes()}:{java.libraries()}:{module}"
    run(*JAVA, "-cp", compiler, "org.jetbrains.kotlin.cli.jvm.K2JVMCompiler", "-no-stdlib",
        "-jvm-target", "25", "-cp", path, "-d", tmp_path, GUESTS / "KotlinCases.kt")
    assert_passed(json.loads(
        run(*JAVA, "-cp", f"{tmp_path}:{path}", "io.shardbus.Cases", "KotlinCases")))
