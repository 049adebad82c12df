"""Cross-builds for arm64, and runs the unit tests and a durable broker under qemu-user.

The build folder is kept, so that a second run compiles only what changed.
"""

import json
import os
import pathlib
import re
import shlex
import xml.etree.ElementTree as ElementTree

import pytest
from arm64_sysroot import sysroot
from daemons import BIN, SOURCE, environment
from debs import BUILD, run

CROSS = BUILD / "arm64"
UNIT_TESTS = re.findall(r"^ *shardbus_unit_test\((\w+)",
                        (SOURCE / "tests/unit/CMakeLists.txt").read_text(), re.M)
# qemu-user refuses the kind of netlink socket that these cases need.
NOT_EMULATED = "TcpTraffic.*"
# A plain char is unsigned on arm64, so ids and values have bytes above 127.
IDS = ["plain", "größe", "鍵", *(f"ÿ{number}" for number in range(20))]
VALUE = {"text": "größe", "bytes": bytes(range(256)), "numbers": [-1, -2**63, 2**64 - 1, 0.1]}
AMOUNT = 2**40 + 0x80


@pytest.fixture(scope="module")
def qemu():
    """Configures the build, and gives the command prefix that runs its programs."""
    root = sysroot()
    # -O1 compiles faster. The hot path gets -O3, as in every release build.
    configured = run("cmake", "-S", SOURCE, "-B", CROSS, "-G", "Ninja", "--fresh",
                     "--toolchain", pathlib.Path(__file__).with_name("arm64.cmake"),
                     f"-DSHARDBUS_SYSROOT={root}", "-DCMAKE_BUILD_TYPE=Release",
                     "-DCMAKE_CXX_FLAGS_RELEASE=-O1 -DNDEBUG")
    assert "building without" not in configured
    return ["qemu-aarch64", "-L", str(root)]


def build(target):
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", str(os.cpu_count()))
    run("ninja", "-C", CROSS, "-j", jobs, target, timeout=7200)


def command_of(name):
    """Returns the default run's command for unit.NAME, without the cases in NOT_EMULATED."""
    listed = run("ctest", "--test-dir", CROSS, "--show-only=json-v1", "-R", rf"^unit\.{name}$")
    (test,) = json.loads(listed)["tests"]
    words = test["command"][test["command"].index(str(CROSS / f"tests/bin/unit_{name}")):]
    return [f"{word}:{NOT_EMULATED}" if word.startswith("--gtest_filter=-") else word
            for word in words]


@pytest.mark.parametrize("name", UNIT_TESTS)
def test_the_unit_tests_pass(qemu, name, tmp_path):
    build(f"unit_{name}")
    report = tmp_path / "report.xml"
    run(*qemu, *command_of(name), "--gtest_brief=1", cwd=SOURCE / "tests/unit",
        env=environment(GTEST_OUTPUT=f"xml:{report}", SHARDBUS_SOURCE_DIR=str(SOURCE)),
        timeout=3600)
    cases = list(ElementTree.parse(report).iter("testcase"))
    skipped = [f"{case.get('classname')}.{case.get('name')}" for case in cases
               if case.find("skipped") is not None]
    assert len(cases) > len(skipped)
    print(f"\nnote: arm64 unit.{name}: {len(cases) - len(skipped)} passed; skipped: "
          f"{', '.join(skipped) or 'none'}; left out by name: {NOT_EMULATED}")


def test_the_command_line_tool_runs(qemu, cluster):
    build("shardbusctl")
    node = cluster.add("native")
    node.ask("counter", IDS[1], "add", {"amount": AMOUNT})
    assert str(AMOUNT) in run(*qemu, CROSS / "bin/shardbusctl", "--node", node.address, "ask",
                              "counter", IDS[1], "get")


@pytest.fixture(scope="module")
def brokers(qemu, tmp_path_factory):
    """The program that starts shardbusd, for each machine."""
    build("shardbusd")
    emulated = tmp_path_factory.mktemp("arm64") / "shardbusd"
    emulated.write_text(f'#!/bin/sh\nexec {shlex.join([*qemu, f"{CROSS}/bin/shardbusd"])} "$@"\n')
    emulated.chmod(0o755)
    return {"arm64": emulated, "native": BIN / "shardbusd"}


@pytest.mark.parametrize("persistence", ["state", "events"])
@pytest.mark.parametrize("first, second", [("arm64", "native"), ("native", "arm64")])
def test_a_store_moves_between_machines(brokers, cluster, first, second, persistence, tmp_path):
    flags = ("--store", f"sqlite:{tmp_path}/data.db", "--builtin-persistence", persistence)
    writer = cluster.add("writer", *flags, program=brokers[first])
    for key in IDS:
        assert writer.ask("counter", key, "add", {"amount": AMOUNT}) == AMOUNT
        writer.ask("kv", key, "set", {**VALUE, "key": key})
    writer.kill()  # so the other machine has to recover the write-ahead log

    reader = cluster.add("reader", *flags, program=brokers[second])
    for key in IDS:
        assert reader.ask("kv", key, "get") == {**VALUE, "key": key}
        assert reader.ask("counter", key, "add", {"amount": 1}) == AMOUNT + 1
    assert reader.stop() == 0

    writer.start()
    assert [writer.ask("counter", key, "get") for key in IDS] == [AMOUNT + 1] * len(IDS)
