"""shardbusd's security options, and mistakes in any option (scenario H113)."""

import json
import os
import pathlib

import pytest
from daemons import Daemon, environment, free_port, run_daemon
from keyed import Keys

TOKEN = "Zm9v/YmFy+c2VjcmV0dG9rZW4xMjM0NTY="
KEY = "JTKVSB%%)wK0E.X)V>+}o?pNmC{O&4W4b!Ni{Lh6"  # the example in ZeroMQ's manual
FILE_OPTIONS = ["node_key", "access_file", "http_token_file", "audit_log"]


@pytest.fixture
def keys(tmp_path):
    return Keys(tmp_path / "keys")


def refusal(*arguments, **more):
    """Gives the errors, which a start and --check-config must agree on."""
    start = run_daemon(*arguments, **more)
    check = run_daemon("--check-config", *arguments, **more)
    assert (start.returncode, start.stdout) == (2, ""), start.stderr
    assert (check.returncode, check.stdout, check.stderr) == (2, "", start.stderr)
    lines = start.stderr.splitlines()
    assert all(line.startswith("shardbusd: error: ") for line in lines), lines
    return [line.removeprefix("shardbusd: error: ") for line in lines]


def test_h113_every_mistake_is_named_in_one_pass(tmp_path):
    mistakes = {
        'node_kye = "node.key_secret"': "did you mean 'node_key'?",
        "require-auth = true": "did you mean 'require_auth'?",
        'failure-timeout = "5s"': "did you mean 'failure_timeout'?",
        "failure_timeout = 5": 'needs a unit, such as "5s"',
        'stable_after = ""': "stable_after: ",
        "sessions = 0": "sessions: 0 is out of range",
        "client_rate = -1": "client_rate: ",
        "max_handshakes = 1e3": "max_handshakes: ",
        'max_memory_bytes = "5 s"': "max_memory_bytes: ",
        "sessions = 1": "sessions",
        'require_auth = "maybe"': "neither true nor false",
        "access_file = 5": "access_file: ",
        '[log]\nhttp_token_file = "t"': "'http_token_file' belongs to the top",
    }
    config = tmp_path / "node.toml"
    config.write_text('audit_log = "audit.jsonl"\n' + "\n".join(mistakes))
    first, *of_file, last = refusal("--config", config, "--acess-file", "a.toml", cwd=tmp_path,
                                    env=environment(SHARDBUS_REQUIRE_AUHT="true"))
    assert "SHARDBUS_REQUIRE_AUHT" in first and "did you mean SHARDBUS_REQUIRE_AUTH?" in first
    assert "--acess-file" in last and "did you mean --access-file?" in last
    number = 1
    for line, (text, expected) in zip(of_file, mistakes.items(), strict=True):
        number += 1 + text.count("\n")
        assert line.startswith(f"{config}:{number}: ") and expected in line
    assert os.listdir(tmp_path) == ["node.toml"]


@pytest.mark.parametrize("flag", ["--max-handshakes", "--client-rate", "--max-memory-bytes"])
@pytest.mark.parametrize("value", [
    "-1", *(pytest.param(one, marks=pytest.mark.full) for one in ("1e3", "5 s", "", "9" * 20))])
def test_h113_a_limit_is_a_whole_number(flag, value):
    (line,) = refusal(f"{flag}={value}")
    assert line.startswith(f"flag {flag}: ") and "use number 0.." in line


def test_h113_faults_of_all_files_come_in_one_pass(keys, tmp_path):
    keys.access_file.write_text('version = 1\n[clients.a]\nkeys = ["short"]\nadmn = true\n')
    (tmp_path / "token").write_text("tiny\n")
    key, short, unknown, token, audit = refusal(
        *keys.options()[2:], "--node-key", keys.node.public_file,
        "--http-token-file", tmp_path / "token", "--audit-log", tmp_path / "absent/audit")
    assert key.startswith("flag --node-key: node_key: ") and "no secret key" in key
    assert f"{keys.access_file}:3" in short
    assert f"{keys.access_file}:4" in unknown and "admn" in unknown
    assert "http_token_file" in token and "16 to 1024" in token and "tiny" not in token
    assert "audit_log" in audit and "No such file" in audit


def test_options_that_need_each_other(keys):
    assert "require_auth: needs node_key" in refusal("--require-auth=true")[0]
    assert "use --require-auth=true" in refusal("--require-auth")[0]
    assert "shardbusctl keygen" in refusal("--node-key", keys.folder / "absent.key_secret")[0]
    assert "access_file: needs node_key" in refusal("--access-file", keys.access_file)[0]
    (line,) = refusal(*keys.options(), "--http-listen", "127.0.0.1:0")
    assert "http_listen: needs http_token_file" in line
    (line,) = refusal(*keys.options(), "--audit-log", keys.access_file)
    assert "belongs to another option" in line


def test_a_good_configuration_is_checked_printed_and_started(keys, tmp_path):
    (tmp_path / "token").write_text(TOKEN)
    flags = (*keys.options(), "--require-auth=yes", "--http-token-file", tmp_path / "token",
             "--audit-log", tmp_path / "audit", "--max-handshakes=7", "--client-rate=500")
    env = environment(SHARDBUS_CLIENT_KEY="a", SHARDBUS_SERVER_KEY="b")
    checked = run_daemon("--check-config", *flags, env=env)
    assert (checked.returncode, checked.stdout, checked.stderr) == (0, "", "")
    printed = run_daemon("--print-config", *flags).stdout
    assert not (tmp_path / "audit").exists()
    (tmp_path / "node.toml").write_text(printed)
    with Daemon("--config", tmp_path / "node.toml", env=env) as node:
        status = keys.ctl_json("status", node=node.ready().address)
        assert status["counters"]["handshakes_limit"] == 7
        shown = printed + "\n".join(node.lines())
    keys.assert_no_secret(shown)
    assert TOKEN not in shown


@pytest.mark.parametrize("option", [
    FILE_OPTIONS[0], *(pytest.param(one, marks=pytest.mark.full) for one in FILE_OPTIONS[1:])])
def test_a_secret_in_place_of_a_path_is_never_shown(option, keys, tmp_path):
    certificate = pathlib.Path(keys.node.secret_file).read_text()
    flag = "--" + option.replace("_", "-")
    config = tmp_path / "node.toml"
    for pasted, secret in [(KEY, KEY), (KEY[:39], KEY[:39]), (TOKEN, TOKEN), ("ab12" * 16, "ab12"),
                           ("/" + TOKEN, TOKEN), (certificate, keys.node.secret)]:
        config.write_text(f"{option} = {json.dumps(pasted)}\n")
        done = run_daemon("--print-config", "--config", config, flag, pasted, cwd=tmp_path,
                          env=environment(**{f"SHARDBUS_{option.upper()}": pasted}))
        assert done.returncode == 2 and done.stderr.count("may be a secret") == 3
        assert secret not in done.stdout + done.stderr
    config.write_text(f"{option} = [{json.dumps(TOKEN)}]\n")
    assert TOKEN not in refusal("--config", config)[0]


def test_a_key_in_any_other_place_is_not_shown(keys):
    for arguments in ([KEY], ["--config", KEY], ["--require-auth", KEY], ["--seeds", KEY],
                      [f"--secret-key={KEY}"], ["--node-key", "-" + KEY[1:]]):
        assert KEY[5:] not in "".join(refusal(*arguments))
    for flag in ("--config", "--access-file", "--http-token-file"):
        lines = refusal("--node-key", keys.node.secret_file, flag, keys.node.secret_file)
        keys.assert_no_secret("".join(lines))


def test_open_ports_are_announced_at_every_log_level():
    with Daemon("--advertise=127.0.0.1", "--http-listen=0.0.0.0:0", "--log-level=error",
                "--builtin-types=false", listen=f"0.0.0.0:{free_port()}") as node:
        node.ready()
        assert "node_key" in node.wait_for_line("security.open *** INSECURE ***")
        assert "http_token_file" in node.wait_for_line("security.http_open *** INSECURE ***")


def test_loopback_ports_get_no_warning():
    with Daemon("--http-listen=localhost:0") as node:
        node.ready().process.terminate()
        assert "security." not in node.log()
