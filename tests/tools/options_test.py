"""shardbusd's store options: validation, passwords, exit codes and the durable built-in types."""

import json

import pytest
from daemons import Daemon, ctl, ctl_json, free_port, run_daemon

SECRETS = ["postgresql://app:hunter2@db/orders", "postgres://db/orders?password=hunter2",
           "postgresql://app:hunter2,hunter2/@[db", "postgersql://app:hunter2@db",
           "host=db password=hunter2"]


@pytest.mark.parametrize(("flags", "problem"), [
    ("--builtin-persistence state", "builtin_persistence: needs a store"),
    ("--builtin-remember true", "builtin_remember: needs a store"),
    ("--downing lease-majority --store sqlite:x", "needs a PostgreSQL store"),
    ("--store mysql://db --builtin-persistence state", "sqlite:PATH"),
    ("--store sqlite:", "sqlite:"),
    ("--remember-store /ids --builtin-remember true", "use file:DIRECTORY or memory"),
    ("--builtin-keep-events=-2", "-2 is out of range; use number -1.."),
    ("--builtin-persistence event", 'did you mean "events"'),
    ("--store-connections 1", "number 2..64"),
])
def test_a_mistake_gives_one_error(flags, problem):
    done = run_daemon("--check-config", *flags.split())
    assert done.returncode == 2 and problem in done.stderr and done.stderr.count("\n") == 1


def test_a_file_is_checked_without_opening_its_stores(tmp_path):
    values = {"store": f"sqlite:{tmp_path}/db", "builtin_persistence": "events",
              "builtin_keep_events": 0, "builtin_remember": True, "operation_retention": "48h",
              "remember_store": f"file:{tmp_path}/ids", "remember_fsync": "on-compaction"}
    file = tmp_path / "node.toml"
    file.write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in values.items()))
    assert run_daemon("--config", file, "--check-config").returncode == 0
    printed = json.loads(run_daemon("--config", file, "--print-config", "--json").stdout)
    values["operation_retention"] = "172800s"
    assert {key: printed[key]["value"] for key in values} == values
    assert list(tmp_path.iterdir()) == [file]


@pytest.mark.parametrize("secret", [
    SECRETS[0], *(pytest.param(one, marks=pytest.mark.full) for one in SECRETS[1:])])
def test_no_output_has_the_password_wherever_the_url_is_put(secret, tmp_path):
    runs = [run_daemon("--print-config", *flags, secret) for flags in
            ([], ["--store"], ["--json", "--store"], ["--stor"], ["--remember-store"], ["--seeds"],
             ["--config"], ["--store-timeout"], ["--builtin-persistence"])]
    for line in ('store = "%s"', "store = %s", 'store = "%s', 'store = ["%s"]', 'seeds = "%s"',
                 '[store]\nurl = "%s"', '"%s" = 1', "%s"):
        (tmp_path / "node.toml").write_text(line % secret)
        runs.append(run_daemon("--print-config", "--config", tmp_path / "node.toml"))
    runs += [ctl(*words, secret) for words in ([], ["store", "status"], ["bench", "durable"])]
    for done in runs:
        output = done.stdout + done.stderr
        assert output and "hunter2" not in output, done.args


def test_exit_codes_tell_whether_a_retry_can_help(tmp_path):
    def start(store):
        done = run_daemon("--listen", "tcp://127.0.0.1:0", "--store", store)
        assert done.stderr.count("shardbusd: error:") == 1 and "hunter2" not in done.stderr
        return done.returncode

    assert start(f"postgresql://app:hunter2@127.0.0.1:{free_port()}/orders") == 7
    (tmp_path / "text").write_text("not a database\n" * 100)
    assert start(f"sqlite:{tmp_path}/text") == 8
    with Daemon("--store", f"sqlite:{tmp_path}/db") as first:
        first.ready()
        assert start(f"sqlite:{tmp_path}/db") == 8


@pytest.mark.full
def test_built_in_types_keep_their_data_across_kills_and_changes_of_persistence(tmp_path):
    def ask(*words):
        return ctl_json("ask", *words, node=daemon.address)["reply"]

    for turn, mode in enumerate(["events", "state", "events", "state"]):
        with Daemon("--store", f"sqlite:{tmp_path}/db", "--builtin-persistence", mode) as daemon:
            daemon.ready()
            assert ask("counter", "kept", "add", '{"amount": 2}') == 2 * turn + 2
            assert ask("counter", "zeroed", "add", '{"amount": 2}') == 2
            ask("counter", "zeroed", "reset")
            assert ask("kv", "kept", "get") == ([turn - 1] if turn else None)
            ask("kv", "kept", "set", f"[{turn}]")
            assert ask("kv", "nil", "delete") == (turn > 0)
            ask("kv", "nil", "set", "null")
            assert ask("kv", "deleted", "delete") is False
            ask("kv", "deleted", "set", "1")
            assert ask("kv", "deleted", "delete") is True
