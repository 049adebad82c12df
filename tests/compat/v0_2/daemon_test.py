"""The options, signals and exit codes that shardbusd 0.2.0 added."""

import json
import re
import signal
import socket

import pytest
from v0_1.harness import ANY_PORT, PATIENCE, SHARDBUSD, run, start_broker, wait_until

from .support import Secured, check_fields, log_of

# The default, then two accepted values: the ends of the range, where there is one.
# These settings are only printed; no address or file in them is opened.
OPTIONS = {
    "builtin_placement": ("least-shards", "load-aware", "load-aware"),
    "builtin_load_threshold_percent": (25, 5, 1000),
    "builtin_load_moves_per_minute": (0, 0, 65536),
    "builtin_load_smoothing_seconds": (5, 1, 3600),
    "builtin_idle_timeout": ("0ms", "0ms", "31536000s"),
    "builtin_max_active": (0, 0, 10**9),
    "store": ("", "sqlite:data.db", "postgresql://127.0.0.1:1/orders"),
    "store_connections": (4, 2, 64),
    "store_timeout": ("3s", "100ms", "600s"),
    "lease_time": ("5s", "500ms", "600s"),
    "operation_retention": ("86400s", "1s", "31536000s"),
    "builtin_persistence": ("none", "state", "events"),
    "builtin_reads": ("checked", "checked", "leased"),
    "builtin_snapshot_every": (100, 0, 10**9),
    "builtin_keep_events": (-1, -1, 10**9),
    "builtin_remember": (False, False, True),
    "remember_store": ("", "memory", "file:ids"),
    "remember_fsync": ("always", "on-compaction", "never"),
    "remember_mode": ("write-behind", "write-behind", "strict"),
    "remember_on_failure": ("fail-open", "fail-open", "fail-closed"),
    "remember_queue": (65536, 1, 2**24),
    "remember_restart_rate": (20000, 1, 10**7),
    "downing": ("keep-majority", "keep-majority", "lease-majority"),
    "http_listen": ("", "127.0.0.1:0", "[::1]:1"),
    "otlp_endpoint": ("", "http://127.0.0.1:1", "https://127.0.0.1:1/v1/traces"),
    "otlp_service_name": ("shardbus", "s", "s" * 256),
    "trace_one_in": (0, 0, 10**9),
    "node_key": ("", "./a.key_secret", "./b.key_secret"),
    "access_file": ("", "./a.toml", "./b.toml"),
    "require_auth": (False, False, True),
    "audit_log": ("", "./a.jsonl", "./b.jsonl"),
    "http_token_file": ("", "./a.token", "./b.token"),
    "max_handshakes": ("auto", 0, 2**20),
    "client_rate": (0, 0, 10**9),
    "max_memory_bytes": (0, 0, 2**50),
    "max_state_bytes": (2**28, 1, 2**32),
}
DEFAULTS, LOW, HIGH = ({key: row[i] for key, row in OPTIONS.items()} for i in range(3))


def check_config(values, *flags, env=None):
    config = json.loads(run(SHARDBUSD, "--print-config", "--json", *flags, env=env).stdout)
    assert {key: config[key]["value"] for key in values} == values


def test_defaults():
    check_config(DEFAULTS)


@pytest.mark.parametrize("values", [LOW, HIGH], ids=["low", "high"])
def test_flags_variables_and_file(values, tmp_path):
    texts = {key: json.dumps(value).strip('"') for key, value in values.items()}
    check_config(values, *(f"--{key.replace('_', '-')}={text}" for key, text in texts.items()))
    check_config(values, env={f"SHARDBUS_{key.upper()}": text for key, text in texts.items()})
    file = tmp_path / "shardbus.toml"
    file.write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in values.items()))
    check_config(values, "--config", file)


def test_spellings():
    check_config(
        {"leave_timeout": "90s", "operation_retention": "604800s", "bootstrap": True,
         "downing": "keep-oldest", "store": "memory", "listen": "tcp://127.0.0.1:1",
         "seeds": ["tcp://[::1]:1", "tcp://127.0.0.1:1"], "advertise": "localhost:1"},
        "--leave-timeout=1m30s", "--operation-retention=7d", "--bootstrap=YES", "--store=memory",
        "--downing=Keep_Oldest", "--listen=127.0.0.1:1", "--seeds=[::1]:1, 127.0.0.1:1,",
        "--advertise=localhost:1",
        env=dict.fromkeys(["SHARDBUS_CLIENT_KEY", "SHARDBUS_SERVER_KEY",
                           "SHARDBUS_CLIENT_SERVICE_HOST"], "ignored"))


def test_reload_and_audit_log(tmp_path):
    with Secured(tmp_path).started() as node:
        node.ctl("ask", "counter", "c", "reset", client="guest", code=1)
        access = tmp_path / "access.toml"
        access.write_text(access.read_text().replace('["get"]', '["reset"]'))
        node.broker.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "security.reloaded" in [line["event"] for line in log_of(node.broker)],
                   "the reload")
        node.ctl("ask", "counter", "c", "reset", client="guest")
        node.ctl("rebalance", "--suspend")
        check_fields("audit log", lambda: [
            json.loads(line) for line in (tmp_path / "audit.jsonl").read_text().split("\n")[:-1]])


def test_notify_socket(tmp_path):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(tmp_path / "notify"))
        manager.settimeout(PATIENCE)
        with start_broker("a", env={"NOTIFY_SOCKET": str(tmp_path / "notify")}):
            wait_until(lambda: re.search(rb"(?m)^READY=1$", manager.recv(4096)), "READY=1")


def test_exit_7_and_8_for_the_store(node, tmp_path):
    command = (SHARDBUSD, "--listen", ANY_PORT, "--sessions", 256, "--store")
    run(*command, f"postgresql:///orders?host={tmp_path}", "--store-timeout", "100ms", code=7)
    run(*command, node.store, code=8)
