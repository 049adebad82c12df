"""The lifecycle and control commands of shardbusctl, and `bench io`."""

import json
import subprocess
import sys

import pytest
from cluster import PATIENT, Cluster
from daemons import BIN, Daemon, ctl, ctl_json, environment, read_line


@pytest.fixture(scope="module")
def node():
    with Cluster(*PATIENT) as cluster:
        yield cluster.form("a", "b")[0].address


def test_activate_and_passivate_say_what_they_did(node):
    for command, key in ("activate", "created"), ("passivate", "passivated"):
        assert ctl_json(command, "counter", "x", node=node) == {key: True}
        assert ctl_json(command, "counter", "x", node=node) == {key: False}
    assert ctl("activate", "counter", "x", node=node).stdout == "created\n"


def test_an_operation_is_applied_once(node):
    def add(command, amount, operation):
        return ctl(command, "counter", "op", "add", json.dumps({"amount": amount}),
                   "--operation", operation, node=node)

    assert [add("ask", 2, "first").stdout for _ in range(2)] == ["2\n", "2\n"]
    assert [add("tell", 3, "second").returncode for _ in range(2)] == [0, 0]
    conflict = add("ask", 9, "first")
    assert conflict.returncode == 1 and "operation_conflict" in conflict.stderr
    assert add("ask", 1, "").returncode == add("ask", 1, "x" * 65).returncode == 2
    assert ctl_json("ask", "counter", "op", "get", node=node) == {"reply": 5}


def test_times_are_printed_as_text_on_request(node):
    times = [{"$ext": [-1, data]} for data in (
        "6b85b928", "1d5353006b85b928", "00000001ffffffffffffffff",
        "000000007fffffffffffffff", "00")]
    echo = ("ask", "echo", "times", "echo", json.dumps({"at": times}))
    assert ctl_json(*echo, node=node) == {"reply": {"at": times}}
    assert ctl_json(*echo, "--iso-times", node=node)["reply"]["at"] == [
        "2027-03-01T18:30:00Z", "2027-03-01T18:30:00.123Z", "1969-12-31T23:59:59.000000001Z",
        *times[3:]]


@pytest.mark.full
def test_listed_ids_are_distinct_and_can_be_pasted_into_a_shell(node):
    ids = sorted([b"user:42", b"user/42", b"user 42", b"user:42 ", b"~", b"it's", b"$HOME",
                  b"\x1b[2J\n", b"\xff", "größer".encode()])
    for one in ids:
        ctl_json("activate", "kv", one, node=node)
    text = ctl("entities", "kv", "--all", "--limit", "3", node=node).stdout
    assert "\x1b" not in text
    words = " ".join(line.rsplit(maxsplit=1)[0] for line in text.splitlines()[1:])
    assert subprocess.check_output(["bash", "-c", f"printf '%s|' {words}"]).split(b"|")[:-1] == ids

    page = ctl_json("entities", "kv", "--limit", "9", node=node)
    rest = ctl_json("entities", "kv", "--after", page["next"], node=node)
    assert [one["id"] for one in rest["entities"]] == [{"$bin": "ff"}] and rest["next"] is None
    assert sum(row["active"] for row in ctl_json("stats", node=node) if row["type"] == "kv") == 10
    assert ctl_json("handoffs", node=node) == []
    assert ctl("entities", "none", node=node).returncode == 1


@pytest.mark.parametrize(("flag", "reason"), [("--builtin-idle-timeout=50ms", "idle"),
                                              ("--builtin-max-active=1", "evicted")])
def test_events_show_the_passivation_of_builtin_entities(flag, reason):
    with Daemon(flag) as daemon:
        command = [BIN / "shardbusctl", "--node", daemon.ready().address, "--json", "events",
                   "--entities", "--count", "3", "--for", "20s"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment()) as out:
            assert json.loads(read_line(out.stdout, "events")) == {"kind": "subscribed"}
            for one in "xy":
                ctl_json("activate", "counter", one, node=daemon.address)
            events = [json.loads(line) for line in out.stdout]
        assert [(one["kind"], one["reason"]) for one in events if one["id"] == "x"] == [
            ("entity.activated", ""), ("entity.deactivated", reason)]


SMALL = ["bench", "io", "--messages", "200", "--keys", "50", "--shards", "1,16", "--rounds", "1"]


@pytest.mark.full
def test_bench_io_compares_every_row_with_the_baseline():
    result = ctl_json(*SMALL, "--python", sys.executable)
    assert result["python_unavailable"] is None
    assert [row["runtime"] for row in result["rows"]] == ["asyncio", *["cpp"] * 4, "python"] * 2
    for row in result["rows"]:
        assert row["errors"] == row["out_of_order"] == 0 and row["ratio_to_baseline"] is not None
        if row["distribution"] == "zipf" and not row["batch"]:
            assert row["messages_per_s"] <= 200 * 1000 / result["zipf_hottest_key_messages"]


def test_bench_io_says_when_python_is_missing(tmp_path):
    result = ctl_json(*SMALL, "--python", tmp_path / "none")
    assert "cannot be run" in result["python_unavailable"]
    assert {(row["runtime"], row["ratio_to_baseline"]) for row in result["rows"]} == {("cpp", None)}
