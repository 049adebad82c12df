"""bin/quickstart with what is built: its figures, its exit codes, and that nothing is left over."""

import json
import os
import pathlib
import re
import shlex
import signal
import stat
import subprocess
import tempfile

import pytest

from daemons import BIN, SOURCE, ctl, environment
from http_cluster import fetch

QUICKSTART = SOURCE / "bin/quickstart"


def run(*arguments):
    return subprocess.run([QUICKSTART, *arguments], capture_output=True, text=True, timeout=150,
                          check=False, env=environment(), stdin=subprocess.DEVNULL)


def processes_of(cluster):
    """Gives the ids of processes that have the cluster's name on their command line."""
    found = []
    for folder in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            words = (folder / "cmdline").read_bytes().split(b"\0")
        except OSError:
            continue  # It has just ended.
        if cluster.encode() in words:
            found.append(int(folder.name))
    return found


def cluster_name(done):
    found = re.search(r"starting the cluster (\S+)", done.stdout)
    assert found, done.stdout + done.stderr
    return found.group(1)


def from_console(done, path):
    """Requests a path below the URL that --keep printed."""
    url = re.search(r"^Web console: (http://127\.0\.0\.1:\d+/)$", done.stdout, re.MULTILINE)[1]
    return fetch(url + path).decode()


@pytest.mark.parametrize("victim", ["1", pytest.param("2", marks=pytest.mark.full),
                                    pytest.param("3", marks=pytest.mark.full)])
def test_all_asks_are_accounted_for_whichever_broker_dies(victim, tmp_path):
    figures = tmp_path / "figures.json"
    done = run("--no-setup", "--bin", str(BIN), "--seconds", "1", "--kill", victim,
               "--json", str(figures))
    assert done.returncode == 0, done.stdout + done.stderr
    result = json.loads(figures.read_text())
    calm, death = result["calm"], result["death"]
    for phase in (calm, death):
        assert phase["wrong_counters"] == 0
        for lane in phase["lanes"]:
            assert lane["asks"] == lane["replies"] + lane["errors"] > 0
    assert sum(lane["errors"] for lane in calm["lanes"]) == 0
    assert death["never_answered"] == 0 and death["restarted"] > 0
    # What was interrupted ends at once, not at its timeout of 5 s.
    assert "timeout" not in death["in_flight"]
    sqlite = result["sqlite"]
    assert sqlite["lost"] == sqlite["wrong_counters"] == 0
    assert sqlite["counted"] >= sqlite["acknowledged"] >= sqlite["counters"] == 1000
    assert not processes_of(cluster_name(done))


@pytest.mark.full
def test_on_postgres_no_counter_starts_from_zero_and_nothing_is_left(tmp_path, monkeypatch):
    figures = tmp_path / "figures.json"
    with tempfile.TemporaryDirectory() as scratch:
        os.chmod(scratch, 0o755)  # Under root, the server runs as another user.
        monkeypatch.setenv("TMPDIR", scratch)
        done = run("--no-setup", "--bin", str(BIN), "--seconds", "0.5", "--postgres",
                   "--json", str(figures))
        assert done.returncode == 0, done.stdout + done.stderr
        assert not os.listdir(scratch)
    death = json.loads(figures.read_text())["death"]
    assert death["restarted"] == death["wrong_counters"] == death["never_answered"] == 0
    assert death["recovered"] > 0
    assert not processes_of(cluster_name(done))
    port = re.search(r"^PostgreSQL postgresql://postgres@127.0.0.1:(\d+)", done.stdout, re.M)[1]
    assert not processes_of(f"--port={port}")


@pytest.mark.full
def test_keep_leaves_a_cluster_that_works():
    done = run("--no-setup", "--bin", str(BIN), "--seconds", "0.2", "--kill", "0", "--keep")
    try:
        assert done.returncode == 0, done.stdout + done.stderr
        commands = re.findall(r"^  \S*shardbusctl (.*)$", done.stdout, re.MULTILINE)
        assert len(commands) == 5
        answers = {}
        for command in commands:
            answer = ctl(*shlex.split(command))
            assert answer.returncode == 0, (command, answer.stderr)
            answers[tuple(shlex.split(command)[2:5])] = answer.stdout
        assert answers[("ask", "account", "account-42")] == "5\n"
        assert answers[("ask", "cart", "cart-42")] == "1\n"
        assert "<title>shardbus</title>" in from_console(done, "")
        # Whoever looks at the logs finds files that end.
        logs = pathlib.Path(re.search(r"logs are in (\S+)\)", done.stdout).group(1))
        assert all(stat.S_ISREG(entry.stat().st_mode) for entry in logs.iterdir())
        stop = re.search(r"^  kill (.*)$", done.stdout, re.MULTILINE).group(1).split()
        assert {int(pid) for pid in stop} <= set(processes_of(cluster_name(done)))
        assert "back:" not in done.stdout
    finally:
        for pid in processes_of(cluster_name(done)):
            os.kill(pid, signal.SIGKILL)


@pytest.mark.full
def test_a_killed_broker_can_be_brought_back_by_the_command_shown():
    done = run("--no-setup", "--bin", str(BIN), "--seconds", "0.2", "--kill", "1", "--keep")
    try:
        assert done.returncode == 0, done.stdout + done.stderr
        members = re.search(r"shardbusctl (--node \S+) members", done.stdout).group(1).split()
        stop = re.search(r"^  kill (.*)$", done.stdout, re.MULTILINE).group(1).split()
        assert len(stop) == 4 and all(os.path.exists(f"/proc/{pid}") for pid in stop)
        assert json.loads(from_console(done, "api/status"))["node"] == "b"
        back = re.search(r"Bring broker a back:\n(.*?) &\n", done.stdout, re.DOTALL).group(1)
        with subprocess.Popen(shlex.split(back.replace("\\\n", " ")), stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL, env=environment()) as broker:
            settled = ctl(*members, "--timeout", "20s", "wait", "--members", "4")
            broker.kill()
        assert settled.returncode == 0, settled.stderr
    finally:
        for pid in processes_of(cluster_name(done)):
            os.kill(pid, signal.SIGKILL)


def test_help_and_wrong_usage():
    assert "usage: bin/quickstart" in run("--help").stdout
    for wrong in (["--bogus"], ["--kill", "4"], ["--seconds", "x"], ["--json"]):
        done = run(*wrong)
        assert done.returncode == 2 and done.stderr.startswith("error: "), wrong
