"""`shardbusctl releases check --against`, which needs no cluster, and the files that it reads."""

import itertools
import json

import pytest
from daemons import ctl
from wallet_releases import BALANCE, FIRST, NOTE_SHOWN, SECOND, changed, record

RENAMED = record("Wallet", ["sum", "int", True, 0])
BUILD = json.dumps({"wallet": FIRST}, indent=1)


@pytest.fixture(name="check")
def fixture_check(tmp_path):
    """Checks the last build against the others. Each is a wallet's description, or a whole file."""

    def check(*builds, flags=()):
        names = [f"{number}.json" for number in range(len(builds))]
        for name, build in zip(names, builds, strict=True):
            content = build if isinstance(build, bytes) else json.dumps({"wallet": build}).encode()
            (tmp_path / name).write_bytes(content)
        against = [word for name in names[:-1] for word in ("--against", name)]
        return ctl("releases", "check", *against, names[-1], *flags, cwd=tmp_path)

    return check


def test_additions_can_be_deployed(check):
    done = check(FIRST, SECOND, flags=["--strict"])
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.startswith("wallet: a new release, compared with release 1\n")
    assert NOTE_SHOWN in done.stdout and done.stdout.endswith("OK: this build can be deployed\n")


@pytest.mark.parametrize("defined", [True, False])
def test_a_renamed_field_needs_a_new_version(check, defined):
    old = changed(defined=defined)
    done = check(old, changed(state=RENAMED, defined=defined))
    assert done.returncode == 5 and "wallet conflicts with its stored data" in done.stderr
    assert "removes the state field `balance`; keep that declaration, or raise its" in done.stdout
    assert "OK" not in done.stdout
    assert check(old, changed(state=RENAMED, defined=defined, version=2)).returncode == 0


def test_only_strict_fails_for_a_change_that_breaks_callers(check):
    smaller = changed(methods={"deposit": FIRST["methods"]["deposit"]})
    assert check(FIRST, smaller).returncode == 0
    done = check(FIRST, smaller, flags=["--strict", "--json"])
    assert done.returncode == json.loads(done.stderr)["error"]["exit_code"] == 5
    result = json.loads(done.stdout)
    (wallet,) = result["types"]
    assert (result["deployable"], wallet["deployable"], wallet["conflict"]) == (False, False, None)
    assert wallet["differences"] == [{"text": "removes the method order_bonus",
                                      "effect": "breaks_callers"}]


def test_every_earlier_build_counts_and_is_named(check):
    third = changed(state=record("Wallet", BALANCE, ["owner", "str", True, ""]))
    done = check(SECOND, SECOND, FIRST, third)
    assert done.returncode == 5 and "CONFLICT: compared with release 1" in done.stdout
    assert "(release 1 is that of 0.json)\n  (release 2 is that of 2.json)\n" in done.stdout


def test_a_type_that_the_build_lacks_is_named(check):
    done = check(json.dumps({"wallet": FIRST, "purse": FIRST}).encode(), FIRST)
    assert done.returncode == 0 and "purse: not in this build" in done.stdout


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be"])
def test_a_file_that_windows_has_saved_is_the_same_release(check, encoding):
    done = check(FIRST, BUILD.replace("\n", "\r\n").encode(encoding))
    assert done.stdout.startswith("wallet: the same as release 1\n"), done.stderr


@pytest.mark.parametrize(("content", "text"), [
    ("", "it is empty"),
    ("{}", "it describes no type"),
    ("[]", "it begins with '[]' instead of {"),
    ("Building...\n" + BUILD, "it begins with 'Building...' instead of {"),
    (BUILD[:40], "at line 4"),
    (BUILD + BUILD, "expected end of input"),
    ('{"wallet": {"version": 1}, "wallet": {"version": 2}}', 'the key "wallet" stands twice'),
    (json.dumps(FIRST), "the value of 'version' is not a description"),
    (json.dumps({"types": {"wallet": FIRST}}), "the value of 'types' is not a description"),
    (BUILD.replace("persistence", "Persistence"), "it has no `persistence`"),
    (json.dumps({"w" * 65: FIRST}), "is not a type's name"),
    (json.dumps({"wallet": changed(version="1")}), "type 'wallet': the description is malformed"),
    ('{"wallet": ' + "[" * 5000, "nested more than"),
    (BUILD + "\0", "has a zero byte"),
], ids=itertools.count())
def test_a_bad_file_is_named_with_its_fault(check, content, text):
    bad = content.encode()
    for builds, name in (((FIRST, bad), "1.json"), ((bad, FIRST), "0.json")):
        done = check(*builds)
        assert (done.returncode, done.stdout) == (2, "")
        assert f"error: {name}: " in done.stderr and text in done.stderr


def test_a_missing_file_and_a_second_stdin_are_refused(tmp_path):
    done = ctl("releases", "check", tmp_path / "none.json")
    assert done.returncode == 2 and "none.json: No such file" in done.stderr
    done = ctl("releases", "check", "-", "--against", "-", input=BUILD)
    assert done.returncode == 2 and "- is given twice" in done.stderr
