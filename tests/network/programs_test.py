"""What shardbusd and shardbusctl make of typed input, and what --check-config finds."""

import json

import pytest
from daemons import Daemon, ctl, run_daemon

TYPED = {"listen": "127.0.0.1:7400", "seeds": "tcp://a:1, b:2", "roles": "x, y,",
         "failure_timeout": "1.5s", "stable_after": "1m30s", "ping_interval": "5 s",
         "leave_timeout": "1H", "bootstrap": "True", "proxy": "yes", "death_proof": "0",
         "downing": "Keep_Oldest"}
MEANT = {"listen": "tcp://127.0.0.1:7400", "seeds": ["tcp://a:1", "tcp://b:2"], "roles": ["x", "y"],
         "failure_timeout": "1500ms", "stable_after": "90s", "ping_interval": "5s",
         "leave_timeout": "3600s", "bootstrap": True, "proxy": True, "death_proof": False,
         "downing": "keep-oldest"}


def test_flags_variables_and_the_file_mean_the_same(dns, tmp_path):
    file = tmp_path / "node.toml"
    lines = [f"{key} = {json.dumps(value)}\r\n" for key, value in TYPED.items()]
    file.write_text("".join(lines).replace('"0"', "0"), encoding="utf-8-sig")
    flags = [f"--{key.replace('_', '-')}={value}" for key, value in TYPED.items()]
    variables = {f"SHARDBUS_{key.upper()}": value for key, value in TYPED.items()}
    for arguments, more in ((flags, {}), ([], variables), (["--config", file], {})):
        done = run_daemon("--print-config", "--json", *arguments, env={**dns.env, **more})
        assert done.returncode == 0, done.stderr
        assert {key: json.loads(done.stdout)[key]["value"] for key in MEANT} == MEANT


@pytest.mark.parametrize("content, code, said", [
    ("127.0.0.1:1\n".encode("utf-16"), 2, "save it as UTF-8"), (b"a:b\n", 2, "seeds:1"),
    (b"127.0.0.1:1\n\x1b:b\n", 0, "seeds:2"), (b"127.0.0.1:1\r\n", 0, ""), (b"# none\n", 0, "")])
def test_a_seed_file_is_checked(tmp_path, content, code, said):
    (tmp_path / "seeds").write_bytes(content)
    done = run_daemon("--check-config", "--seeds", f"file://{tmp_path}/seeds")
    assert done.returncode == code and said in done.stderr and "\x1b" not in done.stderr
    assert bool(done.stderr) == bool(said)


def test_an_unusable_seed_file_beside_another_seed_is_only_a_warning(tmp_path):
    (tmp_path / "seeds").write_text("a:b\n")
    done = run_daemon("--check-config", "--seeds", f"file://{tmp_path}/seeds,127.0.0.1:1")
    assert done.returncode == 0 and "warning: seeds" in done.stderr


def test_a_utf16_file_is_named_as_such(tmp_path):
    file = tmp_path / "node.toml"
    file.write_text('name = "a"\n', encoding="utf-16")
    done = run_daemon("--check-config", "--config", file)
    assert done.returncode == 2 and "save it as UTF-8" in done.stderr


@pytest.mark.parametrize("option", ["listen", "peer_listen", "gossip_listen"])
@pytest.mark.parametrize("host", ["unknown.test", "elsewhere.test", "203.0.113.7"])
def test_a_host_that_this_machine_cannot_listen_on(dns, option, host):
    dns.set("elsewhere.test", "203.0.113.7")
    flags = {"--listen": "127.0.0.1:0", "--" + option.replace("_", "-"): f"{host}:7400"}
    words = [word for pair in flags.items() for word in pair]
    checked = run_daemon("--check-config", *words, env=dns.env)
    assert checked.returncode == 2 and f": {option}: " in checked.stderr, checked.stderr
    started = run_daemon(*words, env=dns.env)
    assert started.returncode == 3 and f"tcp://{host}:7400" in started.stderr, started.stderr


@pytest.mark.parametrize("host", ["me.test", "lo"])
def test_a_name_or_interface_of_this_machine_passes_and_starts(dns, host):
    dns.set("me.test", "203.0.113.7 127.0.0.1")
    assert run_daemon("--check-config", "--listen", f"{host}:0", env=dns.env).returncode == 0
    with Daemon(listen=f"{host}:0", env=dns.env) as node:
        assert node.ready().address.startswith("tcp://127.0.0.1:")


def test_shardbusctl_reaches_the_live_node_of_a_list(dns):
    dns.set("slow.test", "stall")
    dns.set("db.test", "127.0.0.9 127.0.0.1")
    with Daemon() as node:
        port = node.ready().address.rpartition(":")[2]
        for live in (f"127.0.0.1:{port}", f"TCP://db.test:{port}"):
            nodes = f"slow.test:1, tcp://unknown.test:1, , {live}"
            for done in (ctl("--timeout", "0.5 M", "status", node=nodes, env=dns.env),
                         ctl("status", env={**dns.env, "SHARDBUS_NODE": nodes})):
                assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("answer", ["", "fail", "stall"])
def test_shardbusctl_names_a_host_that_has_no_address(dns, answer):
    dns.set("db.test", answer)
    done = ctl("--timeout", "200ms", "members", node="tcp://db.test:7400", env=dns.env)
    assert done.returncode == 3, done.stderr
    assert "the name db.test cannot be resolved" in done.stderr, done.stderr


def test_shardbusctl_takes_choices_in_any_case():
    done = ctl("--json", "bench", "throughput", "--layout", "LOCAL", "--asks", "100",
               "--rounds", "1")
    assert done.returncode == 0, done.stderr
