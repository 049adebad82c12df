"""Programs that were linked with a release, and run with the current library."""

import os
import re
import subprocess
from pathlib import Path

import pytest
import released

HERE = Path(__file__).parent
CURRENT = Path(os.environ["SHARDBUS_LIB_DIR"])
pytestmark = pytest.mark.skipif(bool(os.environ["SHARDBUS_SANITIZER"]),
                                reason="the releases are built without a sanitizer")


def libraries(release):
    return released.shardbusd(release).parents[1] / "lib"


def run_with_current(release, source, folder):
    compiler = ["cc"] if source.suffix == ".c" else ["c++", "-std=c++20", "-DMSGPACK_NO_BOOST"]
    subprocess.run([*compiler, source, f"-I{released.source(release)}/include",
                    f"-L{libraries(release)}", "-Wl,--as-needed", "-lshardbus-http", "-lshardbus",
                    "-o", folder / "program"], check=True)
    return subprocess.run([folder / "program"], env={"LD_LIBRARY_PATH": CURRENT}, cwd=folder,
                          capture_output=True, text=True, timeout=120, check=False)


@pytest.mark.parametrize("release, source", [
    ("0.2.0", "v0_2/api.c"), ("0.3.0", "v0_2/api.c"), ("0.3.0", "v0_3/api.cpp")])
def test_a_program_keeps_running(release, source, tmp_path):
    done = run_with_current(release, HERE / source, tmp_path)
    assert done.returncode == 0, done.stderr


def test_a_cpp_program_of_0_2_cannot_bind_to_the_changed_classes(tmp_path):
    source = released.source("0.2.0") / "examples/counter/counter.cpp"
    done = run_with_current("0.2.0", source, tmp_path)
    assert done.returncode == 127 and "undefined symbol" in done.stderr


@pytest.mark.parametrize("installed", [False, True])
def test_an_installation_leaves_the_library_of_0_2_in_place(installed, tmp_path):
    def install():
        subprocess.run(["cmake", "--install", os.environ["SHARDBUS_BUILD_DIR"], "--component",
                        "library", "--prefix", tmp_path], check=True)

    install()
    (link,) = tmp_path.rglob("libshardbus.so.6")
    if installed:
        link.unlink()
        link.symlink_to(libraries("0.2.0") / link.name)
    install()
    assert link.resolve(strict=True).is_relative_to(tmp_path) != installed


@pytest.mark.parametrize("name", ["libshardbus.so", "libshardbus-http.so"])
def test_no_function_of_the_last_release_is_gone(name):
    def exported(folder, kinds):
        listed = subprocess.check_output(["nm", "-D", "--defined-only", folder / name], text=True)
        return {symbol.partition("@")[0] for _, kind, symbol in map(str.split, listed.splitlines())
                if kind in kinds}

    # A program has its own copy of each weak symbol.
    assert exported(libraries("0.3.0"), "TDBR") - exported(CURRENT, "TDBRW") == set()


def test_the_types_of_the_last_release_keep_their_layout(tmp_path):
    """The libraries have no debug information, so abidiff reads it from a probe of the headers."""
    trees = {"old": released.source("0.3.0"), "new": released.ROOT}
    headers = sorted((trees["old"] / "include/shardbus").glob("*.hpp"))
    headers.append(trees["old"] / "include/shardbus/c/shardbus.h")
    probe = "".join(f"#include <{header.relative_to(trees['old'] / 'include')}>\n"
                    for header in headers)
    text = re.sub(r"^template .*\n.*", "", "".join(map(Path.read_text, headers)), flags=re.M)
    text = re.sub(r"^namespace \w+ {\n.*\n}\n", "", text, flags=re.M)
    scopes = []
    for number, line in enumerate(text.splitlines()):
        if opened := re.match(r"namespace (\S+) {", line):
            scopes.append(opened[1])
        elif line.startswith("}  // namespace"):
            scopes.pop()
        elif found := re.match(r"(typedef )?(struct|class) (SHARDBUS_EXPORT )?(\w+) .*{", line):
            probe += f"void use_{number}({'::'.join([*scopes, found[4]])}*) {{}}\n"
    assert "NodeOptions*" in probe and "shardbus_message*" in probe
    (tmp_path / "probe.cpp").write_text(probe)
    for name, tree in trees.items():
        subprocess.run(["c++", "-std=c++20", "-DMSGPACK_NO_BOOST", "-g", "-shared", "-fPIC",
                        "-femit-class-debug-always", f"-I{tree}/include", "probe.cpp", "-o", name],
                       cwd=tmp_path, check=True)
    done = subprocess.run(["abidiff", "--leaf-changes-only", "--no-added-syms", "--suppressions",
                           HERE / "abi.suppress", *trees], cwd=tmp_path, capture_output=True,
                          text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
