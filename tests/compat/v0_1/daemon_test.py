"""Flags, configuration keys, environment variables, output and exit codes of shardbusd 0.1.0."""

import json
import os
import re
import signal

import pytest

from .harness import (
    ANY_PORT,
    PATIENCE,
    SHARDBUSD,
    check_shape,
    fields,
    read_ready_line,
    run,
    start_broker,
    wait_until,
)

SEEDS = ["tcp://127.0.0.1:4", "dns://localhost:5", "file:///seeds"]
# The default, then two accepted values: the ends of the range, where there is one.
# These settings are only printed; no address in them is bound or contacted.
OPTIONS = {
    "cluster": ("shardbus", "c", "c" * 64),
    "name": ("", "Az09._:-", "n" * 64),
    "listen": ("tcp://127.0.0.1:7400", ANY_PORT, "tcp://0.0.0.0:65533"),
    "peer_listen": ("", ANY_PORT, "tcp://127.0.0.1:2"),
    "gossip_listen": ("", ANY_PORT, "tcp://127.0.0.1:3"),
    "advertise": ("", "127.0.0.1", "localhost"),
    "seeds": ([], SEEDS[:1], SEEDS),
    "bootstrap": (False, False, True),
    "min_members": (1, 1, 1024),
    "builtin_types": (True, False, True),
    "workers": (0, 0, 256),
    "placement": ("follow", "follow", "none"),
    "unix_sockets": (True, False, True),
    "zone": ("", "z", "z" * 64),
    "roles": ([], ["r"], ["r", "s" * 64]),
    "capacity": (1, 1, 1000),
    "proxy": (False, False, True),
    "builtin_placement": ("least-shards", "rendezvous", "weighted"),
    "builtin_role": ("", "r", "s" * 64),
    "builtin_spread_zones": (False, False, True),
    "builtin_consistency": ("available", "available", "strict"),
    "gossip_interval": ("200ms", "20ms", "300ms"),
    "failure_timeout": ("1500ms", "500ms", "60s"),
    "stable_after": ("1s", "100ms", "300s"),
    "downing": ("keep-majority", "keep-oldest", "static-quorum"),
    "quorum_size": (0, 0, 1024),
    "down_if_alone": (True, False, True),
    "death_proof": (True, False, True),
    "handoff_timeout": ("5s", "100ms", "600s"),
    "leave_timeout": ("10s", "100ms", "3600s"),
    "ping_interval": ("2s", "100ms", "60s"),
    "client_credit": (4096, 1, 1048576),
    "peer_credit": (16384, 64, 1048576),
    "buffered_messages": (65536, 1, 16777216),
    "sessions": (16384, 1, 1048576),
    "pending_asks": (1048576, 1, 16777215),
    "log.level": ("info", "debug", "error"),
    "log.format": ("text", "text", "json"),
}
DEFAULTS, LOW, HIGH = ({key: row[i] for key, row in OPTIONS.items()} for i in range(3))
both_ends = pytest.mark.parametrize("values", [LOW, HIGH], ids=["low", "high"])


def flag(key):
    return "--" + re.sub("[._]", "-", key)


def text(value):
    return ",".join(value) if isinstance(value, list) else json.dumps(value).strip('"')


def check_config(values, *flags, env=None):
    config = json.loads(run(SHARDBUSD, "--print-config", "--json", *flags, env=env).stdout)
    for key, value in values.items():
        check_shape(config, {key: {"value": type(value), "origin": str}})
        assert config[key]["value"] == value, key
    return config


def test_defaults():
    config = check_config(DEFAULTS)
    assert {config[key]["origin"] for key in DEFAULTS} == {"default"}


@both_ends
def test_flags(values):
    check_config(values, *(word for key in values for word in (flag(key), text(values[key]))))
    check_config(values, *(f"{flag(key)}={text(values[key])}" for key in values))


@both_ends
def test_environment(values):
    check_config(values, env={"SHARDBUS_" + key.upper().replace(".", "_"): text(value)
                              for key, value in values.items()})


@both_ends
def test_file_and_its_printed_form(values, tmp_path):
    file = tmp_path / "shardbus.toml"
    lines = "".join(f"{key} = {json.dumps(value)}\n" for key, value in values.items())
    file.write_text(lines.replace("log.level", "[log]\nlevel").replace("log.format", "format"))
    check_config(values, "--config", file)
    file.write_text(run(SHARDBUSD, "--config", file, "--print-config").stdout)
    check_config(values, "--config", file)


def test_remaining_choices_and_spellings():
    for key, choices in {"builtin_placement": ("least-shards", "ring"),
                         "downing": ("keep-majority", "down-all"),
                         "log.level": ("info", "warn")}.items():
        for choice in choices:
            check_config({key: choice}, flag(key), choice)
    check_config({"proxy": True, "death_proof": False}, "--proxy", "on", "--death-proof", "off")
    check_config({"leave_timeout": "120s"}, "--leave-timeout", "2m")
    check_config({"roles": ["a", "b", "c"]}, "--roles", "a,b", "--roles", "c")
    check_config({"zone": ""}, "--zone=", env={"SHARDBUS_ZONE": "z"})


def test_flags_override_the_file_and_the_file_overrides_the_environment(tmp_path):
    file = tmp_path / "shardbus.toml"
    file.write_text('name = "file"\nzone = "file"\n')
    check_config({"name": "flag", "zone": "file", "cluster": "env"}, "--config", file,
                 "--name", "flag",
                 env=fields("env", "SHARDBUS_NAME SHARDBUS_ZONE SHARDBUS_CLUSTER"))


def test_variables_of_other_programs_are_ignored():
    names = "SHARDBUS_NODE SHARDBUS_PORT SHARDBUS_PORT_1_TCP SHARDBUS_SERVICE_HOST"
    check_config(DEFAULTS, env=fields("x", names))


def test_informational_flags():
    command = (SHARDBUSD, "--listen", ANY_PORT, "--sessions", 256)
    assert run(*command, "--help").stdout and run(*command, "-h").stdout
    assert re.match(r"shardbusd \d+\.\d+\.\d+", run(*command, "--version").stdout)
    run(*command, "--check-config")


@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGINT])
def test_ready_line_json_log_and_exit_0(stop):
    reader, writer = os.pipe()
    flags = ("--ready-fd", writer, "--log-format", "json")
    with open(reader) as pipe, open(writer, "w"):
        with start_broker("a", *flags, pass_fds=[writer]) as node:
            assert read_ready_line(pipe) == node.ready
            check_shape(node.ready, {"name": "a", "cluster": "shardbus",
                                     "pid": str(node.process.pid),
                                     **fields(str, "listen peer gossip")})
            node.process.send_signal(stop)
            assert node.process.wait(PATIENCE) == 0
            log = [json.loads(line) for line in node.log.read_text().splitlines()]
    check_shape(log, [fields(str, "time level event text")])
    assert {"daemon.started", "join.no_seeds", "daemon.signal"} <= {line["event"] for line in log}
    assert log[-1]["event"] == "daemon.stopped"


def test_exit_1_when_output_fails():
    # The help is longer than the output buffer, so the write itself fails.
    run("sh", "-c", 'exec "$@" >/dev/full', "sh", SHARDBUSD, "--listen", ANY_PORT, "--help", code=1)


def test_exit_2_for_invalid_configuration(tmp_path):
    command = (SHARDBUSD, "--listen", ANY_PORT, "--check-config")
    file = tmp_path / "shardbus.toml"
    run(*command, "--no-such-flag", code=2)
    run(*command, "--capacity", "invalid", code=2)
    run(*command, env={"SHARDBUS_CAPACITY": "invalid"}, code=2)
    run(*command, "--config", file, code=2)
    for content in ("no_such_key = 1", "= ="):
        file.write_text(content)
        run(*command, "--config", file, code=2)


def test_exit_3_for_an_address_in_use(broker):
    run(SHARDBUSD, "--listen", broker.address, "--peer-listen", ANY_PORT,
        "--gossip-listen", ANY_PORT, "--sessions", 256, code=3)


def test_exit_4_for_too_few_descriptors():
    run("sh", "-c", 'ulimit -n 128 && exec "$@"', "sh", SHARDBUSD, "--listen", ANY_PORT,
        "--sessions", 1000, code=4)


@pytest.mark.parametrize("code, leave_timeout", [(5, "60s"), (6, "100ms")])
def test_exit_5_for_a_second_signal_and_6_for_a_late_leave(code, leave_timeout):
    flags = ("--failure-timeout", "60s", "--leave-timeout", leave_timeout)
    with start_broker("a", *flags) as first:
        first.ctl("rebalance", "--suspend")
        with start_broker("b", "--seeds", first.address, *flags) as second:
            first.ctl("wait", "--members", 2)
            # With its only peer paused, the first broker cannot hand its shards over.
            second.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, second.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            first.process.terminate()

            def ended():
                if code == 5:
                    first.process.terminate()  # signals in quick succession count as one
                return first.process.poll() is not None

            wait_until(ended, "the broker to exit")
            assert first.process.returncode == code
