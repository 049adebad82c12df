"""The file of audit_log: its records, its rotation, and disks that are full or stalled."""

import contextlib
import datetime
import fcntl
import json
import os
import stat

import pytest
import shardbus
from daemons import Daemon, ctl, run_daemon
from keyed import Keys, reload
from raw_peer import wait_until


@pytest.fixture
def keys(tmp_path):
    return Keys(tmp_path / "keys")


def records(path, count):
    wait_until(lambda: path.read_text().count("\n") >= count, f"{count} audit records")
    return [json.loads(line) for line in path.read_text("ascii").splitlines()]


def test_actions_and_denials_are_recorded_with_their_client(keys, tmp_path):
    path, watcher = tmp_path / "audit.jsonl", keys.admit("watcher", monitor=True)
    with keys.daemon("--name=a", "--audit-log", path) as node:
        keys.ctl_json("cordon", "a", node=node.ready().address)
        assert keys.ctl("uncordon", "a", node=node.address, key=watcher).returncode == 1
        requested, ended, denied = records(path, 3)
        assert not [line for line in node.lines() if "audit." in line]
    assert list(requested) == ["time", "serial", "client", "key", "action", "target", "arguments",
                               "outcome"]
    assert [(one["client"], one["key"], one["action"], one["outcome"])
            for one in (requested, ended, denied)] == [
        ("admin", keys.admin.public, "order", "requested"),
        ("admin", keys.admin.public, "order", "ok"),
        ("watcher", watcher.public, "order", "not_authorised")]
    assert requested["serial"] == ended["serial"] != 0 and "cordon" in requested["arguments"]
    age = datetime.datetime.now(datetime.UTC) - datetime.datetime.fromisoformat(requested["time"])
    assert abs(age.total_seconds()) < 600
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    keys.assert_no_secret(path.read_text())


def test_no_log_level_and_no_stray_field_hides_an_action(keys):
    with keys.daemon("--name=a", "--log-level=error") as node:
        keys.inspect(node.ready(), "order", {"order": "cordon", "node": "a", "id": [7]})
        wait_until(lambda: any("outcome=ok action=order order=cordon node=a" in line
                               for line in node.lines()), "the record")


def test_any_bytes_give_one_line_of_json(tmp_path):
    path = tmp_path / "audit.jsonl"
    hostile = b'"}\n{"\\\x00\x1b\xff\xc3' + "\u2028\u00e4".encode()
    with Daemon("--audit-log", path) as node:
        payload = json.dumps({"node": {"$str": hostile.hex()}, "actor": "\u00e4" * 2000})
        assert ctl("ask", "$node", "", "down", payload, node=node.ready().address).returncode != 0
        requested, ended = records(path, 2)
    assert (requested["client"], requested["action"]) == ("(anonymous)", "down")
    assert '"}\n{"\\\x00\x1b\ufffd\ufffd\u2028\u00e4' in requested["arguments"]
    assert ended["outcome"] == "no_such_node"


def test_the_file_is_appended_to_and_reopened(keys, tmp_path):
    folder = tmp_path / "logs"
    folder.mkdir()
    path = folder / "audit.jsonl"
    path.write_text('{"action": "earlier"}\n')
    with keys.daemon("--audit-log", path) as node:
        reload(node.ready())
        assert [one["action"] for one in records(path, 2)] == ["earlier", "reload"]
        path.rename(folder / "audit.1")
        reload(node)
        assert [one["action"] for one in records(path, 1)] == ["reload"]
        assert len(records(folder / "audit.1", 2)) == 2
        folder.rename(tmp_path / "moved")
        assert "audit_log" in reload(node, succeeds=False)
        node.wait_for_line("daemon.reloaded failed=audit_log")
        assert len(records(tmp_path / "moved/audit.jsonl", 2)) == 2


def test_a_file_that_cannot_be_opened_refuses_the_start(tmp_path):
    os.mkfifo(tmp_path / "unread")
    for path in (tmp_path, tmp_path / "absent/audit.jsonl", tmp_path / "unread"):
        done = run_daemon("--listen=127.0.0.1:0", "--audit-log", path)
        assert done.returncode == 2 and f"audit_log: {path}: cannot be written" in done.stderr


def test_on_a_full_disk_the_record_goes_to_the_log():
    with Daemon("--name=a", "--audit-log=/dev/full") as node:
        assert ctl("cordon", "a", node=node.ready().address).returncode == 0
        line = node.wait_for_line("error audit.write_failed No space left")
        assert json.loads(line.split("record=")[1])["action"] == "order"


@contextlib.contextmanager
def stalled_after(actions, folder):
    """Gives a node whose audit log is a small pipe that nobody reads, and that pipe."""
    path = folder / "stalled"
    os.mkfifo(path)
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb") as pipe:
        fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 4096)
        with Daemon("--audit-log", path) as node:
            with shardbus.connect(node.ready().address) as bus:
                for _ in range(actions):
                    with pytest.raises(shardbus.ShardbusError, match="no member"):
                        bus.entity("$node", "").ask("down", {"node": "absent"})
            yield node, pipe


def test_a_stalled_disk_stops_neither_the_node_nor_its_shutdown(tmp_path):
    with stalled_after(20, tmp_path) as (node, pipe):
        node.process.terminate()
        assert node.wait() == 0
        logged = node.log().count("audit.write_failed the file is too slow")
        assert logged > 0 and logged + pipe.read().count(b"\n") == 40


@pytest.mark.full
def test_records_beyond_the_queue_go_to_the_log(tmp_path):
    with stalled_after(2100, tmp_path) as (node, _):
        first = json.loads(node.wait_for_line("audit.write_failed").split("record=")[1])
        assert first["serial"] > 4096 / 2
