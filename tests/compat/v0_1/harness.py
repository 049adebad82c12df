"""Starts the programs under test and compares their JSON output with that of 0.1.0."""

import contextlib
import json
import os
import pathlib
import select
import socket
import subprocess
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
BIN = pathlib.Path(os.environ["SHARDBUS_BIN_DIR"]).resolve()
# The mixed-version tests replace the broker or the Python package through these variables.
SHARDBUSD = pathlib.Path(os.environ.get("COMPAT_SHARDBUSD", BIN / "shardbusd"))
PACKAGE = pathlib.Path(os.environ.get("COMPAT_PACKAGE", HERE.parents[2] / "bindings/python"))
ANY_PORT = "tcp://127.0.0.1:0"
PATIENCE = 60


def environment(extra=None):
    """Drops the SHARDBUS_* variables of the test run, which shardbusd would refuse."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("SHARDBUS")}
    return {**kept, "PYTHONPATH": str(PACKAGE), "PYTHONDONTWRITEBYTECODE": "1", **(extra or {})}


def run(*command, code=0, env=None, **options):
    """Runs a program to its end and checks its exit code, unless `code` is None."""
    done = subprocess.run([str(word) for word in command], env=environment(env), text=True,
                          capture_output=True, timeout=2 * PATIENCE, **options)
    assert code in (None, done.returncode), f"expected exit code {code}: {done}"
    return done


@contextlib.contextmanager
def background(*command, env=None, **options):
    """Runs a program, and kills it if it outlives the block."""
    with subprocess.Popen([str(word) for word in command], env=environment(env), text=True,
                          **options) as process:
        try:
            yield process
        finally:
            process.kill()


def wait_until(condition, what):
    deadline = time.monotonic() + PATIENCE
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.02)
    return result


def read_ready_line(stream):
    assert select.select([stream], [], [], PATIENCE)[0], "timed out waiting for the ready line"
    line = stream.readline()
    assert line.startswith("ready "), f"expected the ready line, got {line!r}"
    return dict(word.split("=", 1) for word in line.split()[1:])


@contextlib.contextmanager
def refusing_address():
    """Reserves a port without listening on it."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"tcp://127.0.0.1:{reserved.getsockname()[1]}"


class Broker:
    """A shardbusd that has printed its ready line."""

    def __init__(self, process, log):
        self.process = process
        self.log = log
        self.ready = read_ready_line(process.stdout)
        self.address = self.ready["listen"]

    def ctl(self, *words, code=0, timeout=f"{PATIENCE}s", **options):
        """Returns the result of `shardbusctl --json`, or its error if `code` is not 0."""
        done = run(BIN / "shardbusctl", "--node", self.address, "--timeout", timeout, "--json",
                   *words, code=code, **options)
        return json.loads(done.stderr if code else done.stdout)


@contextlib.contextmanager
def start_broker(name, *flags, program=SHARDBUSD, listen=ANY_PORT, **options):
    # A low session limit keeps the broker within any limit on file descriptors.
    command = [program, "--name", name, "--listen", listen, "--sessions", 256, *flags]
    with tempfile.NamedTemporaryFile() as stderr:
        log = pathlib.Path(stderr.name)
        try:
            with background(*command, stdout=subprocess.PIPE, stderr=stderr, **options) as process:
                yield Broker(process, log)
        finally:
            print(f"end of the log of {name} ({program}):\n{log.read_text()[-4000:]}")


def fields(kind, names):
    return dict.fromkeys(names.split(), kind)


def check_shape(value, shape, path="$"):
    """Checks that a JSON value has at least the given shape.

    A dict lists required keys, a tuple the leading elements of an array, and a list the shape of
    every element of a non-empty array. A type or a set of types matches their values, with `float`
    matching any number. Anything else must be equal.
    """
    problem = f"{path}: expected {shape!r}, got {value!r}"
    if isinstance(shape, dict):
        assert isinstance(value, dict), problem
        for key, inner in shape.items():
            assert key in value, f"{path}.{key} is missing from {value!r}"
            check_shape(value[key], inner, f"{path}.{key}")
    elif isinstance(shape, list | tuple):
        assert isinstance(value, list) and len(value) >= len(shape), problem
        for index, inner in enumerate(shape * len(value) if isinstance(shape, list) else shape):
            check_shape(value[index], inner, f"{path}[{index}]")
    elif isinstance(shape, type | set):
        kinds = shape if isinstance(shape, set) else {shape}
        assert type(value) in kinds or (type(value) is int and float in kinds), problem
    else:
        assert type(value) is type(shape) and value == shape, problem
