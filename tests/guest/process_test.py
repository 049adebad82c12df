"""The statements of lib/docs/cpp/process.md."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from daemons import BIN, SOURCE
from waiting import wait_until

LIBRARY = Path(os.environ["SHARDBUS_LIB_DIR"]) / "libshardbus.so"
EXAMPLE = SOURCE / "examples/c_counter"
FAULTS = {signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGTRAP,
          signal.SIGSYS, signal.SIGABRT}
plain = pytest.mark.skipif(bool(os.environ["SHARDBUS_SANITIZER"]),
                           reason="a sanitizer replaces loading, forking and the start of threads")


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False,
                          **options)


def printed(*command, **options):
    done = run(*command, **options)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def test_the_crash_handler_of_the_program_runs():
    assert run(BIN / "guest_host", "crash").returncode == 42


def test_a_log_sink_that_throws_loses_only_its_line():
    done = run(BIN / "guest_host", "log")
    assert (done.returncode, done.stdout) == (0, "1\n")
    assert "the log sink threw" in done.stderr


@plain
def test_blocking_work_fails_without_a_thread_and_its_entity_goes_on():
    failed, later = printed(BIN / "guest_host", "threads")
    assert failed.startswith("handler_failed: exhausted: no thread")
    assert later == "7"


@plain
def test_a_forked_child_gets_errors_and_leaves_its_parent_alone():
    first, *refused, child, last = printed(BIN / "guest_http_host", "fork")
    assert (first, len(refused), child, last) == ("1", 8, "child 0", "2")
    assert all(re.fullmatch(r"stopped: .* after fork\(\)", line) for line in refused), refused


@plain
def test_a_forked_child_can_connect_again():
    assert printed(BIN / "guest_host", "reconnect") == ["1", "11", "child 0", "12"]


@plain
def test_a_program_can_exit_while_its_node_runs():
    done = run(BIN / "guest_host", "exit")
    assert (done.returncode, done.stderr) == (3, "")


def signals_in(task, field):
    mask = int(re.search(rf"{field}:\s+(\w+)", (task / "status").read_text())[1], 16)
    return {number for number in range(1, 32) if mask >> (number - 1) & 1}


def settings(process):
    return ([signals_in(process, field) for field in ("SigBlk", "SigIgn", "SigCgt")],
            (process / "limits").read_text(), os.sched_getaffinity(int(process.name)))


@plain
def test_threads_signals_descriptors_and_libraries():
    def proceed():
        os.write(host.stdin.fileno(), b"\n")
        assert host.stdout.readline()

    with subprocess.Popen([BIN / "guest_host", "inspect"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as host:
        process = Path(f"/proc/{host.pid}")
        host.stdout.readline()
        before, descriptors = settings(process), set(process.glob("fdinfo/*"))
        proceed()
        assert settings(process) == before
        names = {task: (task / "comm").read_text() for task in process.glob("task/*")
                 if task.name != process.name}
        assert {"sb-worker\n", "sb-blocking\n", "sb-client\n"} <= set(names.values())
        for task, name in names.items():
            assert re.match(r"sb-|\d+/ZMQbg", name)
            unblocked = set(range(1, 32)) - signals_in(task, "SigBlk")
            assert unblocked - {signal.SIGKILL, signal.SIGSTOP} == (
                FAULTS if name.startswith("sb-") else set())
        for added in set(process.glob("fdinfo/*")) - descriptors:
            assert int(re.search(r"flags:\s+(\d+)", added.read_text())[1], 8) & os.O_CLOEXEC
        assert not re.search("libpq|libsqlite|libssl|libgnutls", (process / "maps").read_text())
        proceed()
        wait_until(lambda: len(list(process.glob("task/*"))) == 1)
        assert len(set(process.glob("fdinfo/*")) - descriptors) == 1


def python(program, *arguments, **environment):
    return printed(sys.executable, "-c", program, LIBRARY, *arguments, cwd=EXAMPLE,
                   env=os.environ | environment)


@plain
def test_the_ctypes_example():
    assert printed(sys.executable, EXAMPLE / "counter.py", LIBRARY) == [
        "added: 3", "rejected: negative {'amount': -1}", "watched: 3", "found: a {'total': 3}"]


@plain
def test_loading_and_unloading_leaks_no_thread_or_descriptor():
    lines = python("""
import _ctypes, ctypes, os, sys, counter
for _ in range(100):
    library = ctypes.CDLL(sys.argv[1])
    counter.demonstrate(library)
    _ctypes.dlclose(library._handle)
    while len(os.listdir("/proc/self/task")) > 1:  # the kernel lists a joined thread briefly
        os.sched_yield()
    print("descriptors", len(os.listdir("/proc/self/fd")))
assert "libshardbus" in open("/proc/self/maps").read()
""")
    counts = [line for line in lines if line.startswith("descriptors")]
    assert counts == counts[:1] * 100


START = """
import ctypes, re, sys, counter
try:
    counter.demonstrate(ctypes.CDLL(sys.argv[1]), sys.argv[2].encode())
    print(*set(re.findall("libpq|libsqlite", open("/proc/self/maps").read())))
except counter.CallError as error:
    print(error)
"""


@plain
def test_a_store_loads_only_its_own_library(tmp_path):
    assert python(START, f"sqlite:{tmp_path}/a.db")[-1] == "libsqlite"


@plain
@pytest.mark.parametrize("file, url, package", [
    ("libsqlite3.so.0", "sqlite:{}/a.db", "libsqlite3-0"),
    ("libpq.so.5", "postgresql:///a?host={}", "libpq5")])
def test_a_missing_library_is_named(tmp_path, file, url, package):
    """The host is the broker, because a Python may have SQLite in a search path of its own."""
    (tmp_path / file).touch()
    done = run(BIN / "shardbusd", "--listen", "127.0.0.1:0", "--store", url.format(tmp_path),
               env={"LD_LIBRARY_PATH": str(tmp_path)})
    (error,) = done.stderr.splitlines()
    assert done.returncode != 0 and file in error and package in error
    if url.startswith("postgresql:"):  # the broker refuses its flag, so it shows no error code
        (error,) = python(START, url.format(tmp_path), LD_LIBRARY_PATH=str(tmp_path))
    assert "store_unavailable: " in error and file in error and package in error
