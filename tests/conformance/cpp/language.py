"""The C++ API. CMake builds the runner, since it links the library."""

from daemons import BIN

EMBEDS_NODE = True
EXCLUDED = {
    "install_test.py": "tests/install builds programs against the installed C++ library",
    "crashes_test.py": "C++ has no workers or client names; tests/durable kills its nodes",
    "rate.py": "tests/bench measures the C++ client",
}


def build():
    runner = BIN.parent / "tests/bin/conformance_runner"
    assert runner.exists(), f"{runner} is missing; build the CMake target conformance_runner"
    return [runner]
