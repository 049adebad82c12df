"""Backups into a folder and through a pipe."""

import fcntl
import json
import pathlib
import re
import shutil
import sqlite3
import string
import subprocess

import pytest
from daemons import BIN, PATIENCE, SOURCE, ctl, ctl_json, environment

FIXTURE = pathlib.Path(__file__).parent / "fixtures/catalogue-v1.json"
ARCHIVE = SOURCE / "tests/store/fixtures/backup-v1.sbb"
FOLDER = pathlib.Path("backups")
CATALOGUE = FOLDER / "catalogue.json"
BACKUP = ("store", "backup", "backups/", "--store", "sqlite:data.db")


@pytest.fixture(autouse=True)
def data(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ctl_json("store", "restore", ARCHIVE, "--store", "sqlite:data.db")


def backup(*flags):
    return pathlib.Path(ctl_json(*BACKUP, *flags)["file"])


def listed():
    return {FOLDER / one["file"]: one["state"]
            for one in ctl_json("store", "backups", FOLDER)["archives"]}


def test_either_rule_keeps_an_archive():
    made = [backup(), backup(), backup("--keep", "1", "--keep-for", "1d")]
    assert listed() == dict.fromkeys(made, "present")
    made.pop().unlink()
    made.append(backup("--keep", "2", "--keep-for", "1ms"))
    assert list(listed()) == sorted(FOLDER.glob("*.sbb")) == made[1:]
    assert [backup("--keep-for", "1ms")] == list(FOLDER.glob("*.sbb"))
    assert ctl(*BACKUP, "--keep", "0").returncode == 2
    assert "months" in ctl(*BACKUP, "--keep-for", "6M").stderr
    assert "folder" in ctl("store", "backup", "file", *BACKUP[3:], "--keep", "1").stderr


def test_foreign_files_are_not_pruned():
    replaced, linked, ours = backup(), backup(), backup()
    shutil.copy(ours, replaced)
    shutil.copy(ours, FOLDER / "backup-20200101T000000.000Z.sbb")
    linked.symlink_to(linked.rename(FOLDER / "renamed.sbb").name)
    ctl_json("store", "restore", ARCHIVE, "--store", "sqlite:other.db")
    ctl_json(*BACKUP[:-1], "sqlite:other.db")
    before = set(FOLDER.iterdir())
    result = ctl_json(*BACKUP, "--keep", "1")
    assert before - set(FOLDER.iterdir()) == {ours}
    assert (result["pruned"], len(result["warnings"])) == ([ours.name], 3)


def test_the_last_good_archive_outlasts_failed_and_damaged_backups():
    good = backup()
    with (FOLDER / "catalogue.lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert "another backup" in ctl(*BACKUP, "--keep", "1").stderr
    database = sqlite3.connect("data.db", isolation_level=None)
    database.execute("UPDATE events SET data = x'c1c1'")
    database.close()
    assert ctl_json(*BACKUP, "--keep", "1")["damaged"] > 0
    pathlib.Path("data.db").unlink()
    assert ctl(*BACKUP, "--keep-for", "1ms").returncode == 1
    assert listed()[good] == "present"


def test_backups_of_a_wiped_database_do_not_displace_the_last_full_one():
    full = backup()
    database = sqlite3.connect("data.db")
    database.executescript("DELETE FROM states; DELETE FROM entities")
    database.close()
    backup("--keep", "1")
    assert [full, backup("--keep", "1")] == list(listed())


def test_a_small_backup_does_not_take_over_the_protection_of_a_large_one():
    large, small = backup(), backup()
    catalogue = json.loads(CATALOGUE.read_text())
    for entry, times in zip(catalogue["archives"], (100, 10), strict=True):
        entry["entities"] *= times
    CATALOGUE.write_text(json.dumps(catalogue))
    assert [large, small, backup("--keep", "1")] == list(listed())


def test_a_file_of_the_same_name_in_another_folder_is_another_store(monkeypatch):
    ours = backup().resolve()
    pathlib.Path("elsewhere").mkdir()
    monkeypatch.chdir("elsewhere")
    ctl_json("store", "restore", ARCHIVE, *BACKUP[3:])
    ctl_json("store", "backup", "../backups/", *BACKUP[3:], "--keep", "1")
    assert ours.exists()


def test_format_1_is_read_and_a_bad_catalogue_changes_nothing():
    FOLDER.mkdir()
    text = FIXTURE.read_text()
    CATALOGUE.write_text(text.replace("\n", "\r\n"), encoding="utf-8-sig")
    assert ctl_json("store", "backups", FOLDER)["archives"] == [
        {**one, "state": "missing"} for one in json.loads(text)["archives"]]
    assert "2026-01-02T00:00:00Z" in ctl("store", "backups", FOLDER).stdout
    for old, new, cause in [('"format": 1', '"format": 2', "format 2"), ("]", "", "line"),
                            ("backup-", "../backup-", "no archive"), ("0102T", "0101T", "twice"),
                            ("48211", "-1", "`bytes`")]:
        CATALOGUE.write_text(text.replace(old, new))
        done = ctl(*BACKUP, "--keep", "1")
        assert done.returncode == 1 and cause in done.stderr
        assert CATALOGUE.read_text() == text.replace(old, new) and not list(FOLDER.glob("*.sbb"))


def test_the_command_of_the_systemd_service(tmp_path):
    unit = (SOURCE / "bin/packaging/shardbus-backup.service").read_text()
    unit = unit.replace("\\\n", "").replace("/var/lib/shardbus", str(tmp_path))
    variables = dict(re.findall(r"[= ]([A-Z_]+)=(\S+)", unit))
    command = string.Template(re.search(r"ExecStart=\S+(.*)", unit)[1]).substitute(variables)
    assert ctl(*command.split()).returncode == 0
    assert list(listed().values()) == ["present"]


def test_encryption_through_a_pipe(tmp_path):
    def shell(line):
        return subprocess.run(["bash", "-o", "pipefail", "-c", line, BIN / "shardbusctl"],
                              capture_output=True, text=True, timeout=PATIENCE, check=False,
                              env=environment(TMPDIR=str(tmp_path)))

    cipher = "openssl enc -aes-256-cbc -pbkdf2 -pass pass:test"
    written = shell(f'"$0" --json store backup - --store sqlite:data.db | {cipher} > secret')
    restore = '"$0" --json store restore - --store sqlite:copy.db'
    assert "stdin is not a shardbus backup" in shell(f"{restore} < secret").stderr
    assert "ends early" in shell(f"{cipher} -d < secret | head -c -1 | {restore}").stderr
    restored = shell(f"{cipher} -d < secret | {restore}")
    assert json.loads(restored.stdout) == json.loads(written.stderr)
    assert not list(tmp_path.glob("shardbus-*"))
    assert shell('"$0" store backup - --store sqlite:data.db > /dev/full').returncode == 1
