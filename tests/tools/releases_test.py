"""shardbusctl describes, lists and retires releases, and names what waits for them."""

import importlib
import json
import os
import pty
import re
import subprocess

import pytest
from cluster import Cluster
from daemons import BIN, PATIENCE, SLOWER, SOURCE, ctl, ctl_json, environment
from failing_shop import make_dead_letters, shop
from waiting import wait_until
from wallet_releases import (
    BALANCE,
    FIRST,
    NOTE,
    NOTE_SHOWN,
    SECOND,
    changed,
    record,
    releases_on,
    roll_back,
    start,
    wait_for_bonus,
)


@pytest.fixture(name="rolled_back", scope="module")
def fixture_rolled_back():
    """A node on which a message waits for release 2. Its tests change nothing."""
    with Cluster("--store=memory") as cluster:
        node = cluster.add("a")
        roll_back(node)
        wait_for_bonus(node)
        yield node


def states(node):
    (wallet,) = node.ctl_json("releases", "wallet")["types"]
    return [(one["number"], one["state"], one["hosts"]) for one in wallet["releases"]]


def test_describe_shows_the_running_release_or_the_one_that_is_named(rolled_back):
    text = rolled_back.ctl("describe", "wallet").stdout
    assert text.startswith("release 1 of wallet (") and "bonus() -> int" not in text
    assert "state        Wallet{balance?: int}\n" in text
    assert "  deposit(amount: int) -> int\n" in text
    text = rolled_back.ctl("describe", "wallet", "--release", "2").stdout
    assert "), absent\n" in text and "  bonus() -> int\n" in text and NOTE_SHOWN in text
    second = rolled_back.ctl_json("describe", "wallet", "--release", "2")
    assert second["description"]["state"] == record("Wallet", [NOTE, "str", True, ""], BALANCE)
    assert rolled_back.ctl_json("describe", "wallet", "--release", second["release"]) == second


def test_describe_shows_events_a_view_and_a_deeply_nested_state():
    state = "int"
    for _ in range(60):
        state = record("Inner", ["next", state, True])
    events = ["union", record("Paid", ["amount", "int", False]), record("Closed")]
    with Cluster("--store=memory") as cluster:
        node = cluster.add("a")
        start(node, changed(state=state, events=events, view=record("", BALANCE)), durable=False)
        text = node.ctl("describe", "wallet").stdout
        assert "view         {balance?: int}\n" in text
        assert "events:\n  Paid{amount: int}\n  Closed{}\n" in text
        assert node.ctl_json("describe", "wallet")["description"]["state"] == state


def test_releases_shows_differences_and_what_waits(rolled_back):
    assert states(rolled_back) == [(1, "running", 1), (2, "absent", 0)]
    for words in (("releases",), ("releases", "wallet")):
        text = rolled_back.ctl(*words).stdout
        assert re.search(r"\nwallet +2  [0-9a-f]{12} +1  \d+ (s|min) +0  absent\n", text), text
        assert ("Release 2, compared with release 1:\n"
                "  adds the method bonus: whatever uses it needs a host that has it\n"
                f"  adds the state field `{NOTE_SHOWN}`: older hosts do not see it") in text
        assert ("WAITING: 1 entity waits for the method bonus; run release 2 again, or give it up "
                "with `shardbusctl releases retire wallet 2`\n") in text


def test_status_and_workers_name_the_absent_release(rolled_back):
    problem = ("1 wallet entity waits: no host has the method bonus; run release 2 again, "
               "or retire it (see `shardbusctl releases wallet`)")
    for command in ("status", "workers"):
        assert problem in rolled_back.ctl_json(command)["problems"]
        assert f"PROBLEM: {problem}\n" in rolled_back.ctl(command).stdout


def test_status_and_workers_name_new_dead_letters():
    with shop() as (node, _):
        make_dead_letters(node, 2)
        for command in ("status", "workers"):
            done = node.ctl(command)
            assert done.returncode == 0
            assert "PROBLEM: 2 messages have become dead letters since startup" in done.stdout


@pytest.mark.parametrize(("words", "code", "text"), [
    (("describe", "walet"), 1, "did you mean 'wallet'?"),
    (("releases", "status"), 1, "no release of the type 'status' is known"),
    (("releases", "--", "check"), 1, "no release of the type 'check' is known"),
    (("releases", "wallet", "--jsno"), 2, "did you mean --json?"),
    (("releases", "wallet", "retire", "wallet", "2", "--yes"), 2, "excludes"),
    (("describe", "wallet", "--release", "3"), 2, "has no release '3'"),
    (("releases", "retire", "wallet", "", "--yes"), 2, "it is empty"),
    (("releases", "retire", "wallet", "1", "--yes"), 1, "is running; stop its hosts first"),
    (("releases", "retire", "wallet", "2"), 5, "confirm with --yes"),
])
def test_a_mistake_is_explained_and_changes_nothing(rolled_back, words, code, text):
    done = rolled_back.ctl(*words, stdin=subprocess.DEVNULL)
    assert (done.returncode, text in done.stderr) == (code, True), done.stderr
    assert not any(release["retired"] for release in releases_on(rolled_back))


def test_a_dry_run_shows_what_would_be_dropped(rolled_back):
    done = rolled_back.ctl("releases", "retire", "wallet", "2", "--dry-run", "--yes")
    assert done.returncode == 0 and f"`{NOTE_SHOWN}`: its stored values are dropped" in done.stdout
    assert "These waits end:\n  1 entity waits for the method bonus\n" in done.stdout
    assert states(rolled_back)[1] == (2, "absent", 0)


def retire_on_a_terminal(node, answer):
    ours, theirs = pty.openpty()
    with open(ours, "r+b", buffering=0) as terminal, open(theirs, "rb") as _:
        terminal.write(answer)
        code = subprocess.run(
            [BIN / "shardbusctl", "--node", node.address, "releases", "retire", "wallet", "2"],
            stdin=theirs, stdout=theirs, stderr=theirs, env=environment(), check=False,
            timeout=PATIENCE * SLOWER).returncode
        os.write(theirs, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += terminal.read(4096)
        return code, shown.decode()


def test_a_person_is_asked_and_a_yes_ends_the_wait():
    with Cluster("--store=memory") as cluster:
        node = cluster.add("a")
        roll_back(node)
        wait_for_bonus(node)
        code, shown = retire_on_a_terminal(node, b"\n")
        assert code == 5 and shown.index("become dead letters") < shown.index("Retire it? [y/N]")
        assert states(node)[1] == (2, "absent", 0)
        code, shown = retire_on_a_terminal(node, b"y\n")
        assert code == 0 and "retired release 2 of wallet" in shown
        assert states(node)[1] == (2, "retired", 0)
        wait_until(lambda: node.ctl_json("dead-letters")["dead_letters"], "the message is given up")
        again = node.ctl("releases", "retire", "wallet", "2")
        assert (again.returncode, again.stdout) == (0, "release 2 of wallet is already retired\n")


def test_a_release_that_is_not_stored_is_retired_on_every_member():
    with Cluster() as cluster:
        first, second, idle = cluster.form("a", "b", "c")
        canary = start(second, SECOND, durable=False)
        start(first, FIRST, durable=False)
        start(second, FIRST, durable=False)
        wait_until(lambda: all(len(releases_on(one)) == 2 for one in (first, second)), "gossip")
        # Each node has numbered its own host's release first.
        digests = [[release["release"] for release in releases_on(one)] for one in (first, second)]
        assert digests[0] == digests[1][::-1]
        assert states(idle) == [(1, "running", 2), (2, "running", 1)]
        canary.stop()
        wait_until(lambda: states(idle)[1] == (2, "absent", 0), "the canary has gone")
        done = idle.ctl_json("releases", "retire", "wallet", "2", "--yes")
        assert (done["retired"], done["nodes"]) == (True, ["a", "b"])
        for node in (first, second):
            retired = [release["release"] for release in releases_on(node) if release["retired"]]
            assert retired == [digests[0][1]]
        assert states(idle)[1] == (2, "retired", 0)


def test_a_member_without_the_store_gives_the_same_answers(tmp_path):
    with Cluster() as cluster:
        host = cluster.add("b", f"--store=sqlite:{tmp_path}/db")
        idle = cluster.add("a")
        cluster.wait()
        roll_back(host)
        assert states(idle) == [(1, "running", 1), (2, "absent", 0)]
        assert idle.ctl("describe", "wallet").stdout == host.ctl("describe", "wallet").stdout
        renamed = json.dumps({"wallet": changed(state=record("Wallet", ["sum", "int", True, 0]))})
        done = idle.ctl("releases", "check", "-", input=renamed)
        assert done.returncode == 5 and "CONFLICT: compared with release 2" in done.stdout
        assert idle.ctl_json("releases", "retire", "wallet", "2", "--yes")["nodes"] == ["b"]
        assert states(idle)[1] == (2, "retired", 0)


def test_check_knows_what_describe_prints(rolled_back):
    build = {"wallet": rolled_back.ctl_json("describe", "wallet")["description"], "purse": FIRST}
    done = rolled_back.ctl("releases", "check", "-", "--strict", input=json.dumps(build))
    assert (done.returncode, done.stdout) == (0, (
        "purse: a new type, with no release to compare it with\n"
        "wallet: the same as release 1\nOK: this build can be deployed\n"))


@pytest.mark.full
def test_an_older_node_is_named_and_passes_no_check(monkeypatch):
    monkeypatch.syspath_prepend(SOURCE / "tests/compat")
    program = importlib.import_module("released").shardbusd("0.3.0")
    with Cluster() as cluster:
        old = cluster.add("old", program=program)
        note = "No report from old: it is older than 0.4.0, and keeps no releases\n"
        for words in (("releases",), ("releases", "counter")):
            done = old.ctl(*words)
            assert (done.returncode, done.stdout) == (0, "none\n" + note)
        assert old.ctl("status").stdout.startswith("OK: ") and old.ctl("workers").returncode == 0
        for words in (("describe", "counter"), ("releases", "check", "-")):
            done = old.ctl(*words, input=json.dumps({"wallet": FIRST}))
            assert done.returncode == 1 and "older than 0.4.0" in done.stderr
        new = cluster.add("new")
        cluster.wait()
        start(new, FIRST, durable=False)
        assert states(old) == [(1, "running", 1)] and old.ctl("releases").stdout.endswith(note)


def test_a_backup_keeps_the_releases_and_lists_them_as_no_type(url, tmp_path):
    with Cluster("--store", url) as cluster:
        node = cluster.add("a")
        roll_back(node)
        digests = [release["release"] for release in releases_on(node)]
        assert [one["type"] for one in node.ctl_json("store", "status")["types"]] == ["wallet"]
        backup = ctl_json("store", "backup", f"{tmp_path}/backups/", "--store", url, "--shards")
    copy = f"sqlite:{tmp_path}/copy.db"
    for summary in (backup, ctl_json("store", "verify", backup["file"], "--shards"),
                    ctl_json("store", "restore", backup["file"], "--store", copy, "--shards")):
        assert {one["type"] for one in summary["types"] + summary["shards"]} == {"wallet"}
        assert summary["release_histories"] == 1
    assert "has the type wallet" in ctl("store", "restore", backup["file"], "--store", copy).stderr
    assert "\nreleases        of 1 type\n" in ctl("store", "verify", backup["file"]).stdout
    (archive,) = ctl_json("store", "backups", tmp_path / "backups")["archives"]
    assert archive["entities"] == backup["types"][0]["entities"]
    with Cluster("--store", copy) as cluster:
        (wallet,) = cluster.add("a").ctl_json("releases", "wallet")["types"]
        assert [release["release"] for release in wallet["releases"]] == digests
