"""shardbusctl: creating keys, using them, and the rights that its commands need."""

import json
import os
import stat

import pytest
import zmq
import zmq.auth
from daemons import PATIENCE, SLOWER, Daemon, ctl, ctl_json, environment
from keyed import Keys


def error_of(done, code):
    assert (done.returncode, done.stdout) == (code, ""), done.stderr
    return json.loads(done.stderr)["error"]


def test_a_pair_is_a_standard_certificate(tmp_path):
    done = ctl("keygen", tmp_path / "new/alice")
    public, secret = zmq.auth.load_certificate(tmp_path / "new/alice.key_secret")
    assert (done.stdout, done.stderr) == (public.decode() + "\n", "")
    assert zmq.curve_public(secret) == public
    assert zmq.auth.load_certificate(tmp_path / "new/alice.key") == (public, None)
    assert stat.S_IMODE((tmp_path / "new/alice.key_secret").stat().st_mode) == 0o600
    bob = ctl_json("keygen", tmp_path / "bob")
    assert bob["public_key"].encode() == zmq.auth.load_certificate(bob["public_file"])[0] != public
    assert bob["secret_file"] == f"{tmp_path}/bob.key_secret"


@pytest.mark.parametrize("name", ["node.key", "admin.key_secret", "http.token", "access.toml"])
def test_nothing_is_replaced_and_nothing_is_left(tmp_path, name):
    (tmp_path / name).write_text("precious")
    error = error_of(ctl("--json", "keygen", "--cluster", tmp_path), 1)
    assert name in error["text"] and "exists" in error["text"]
    assert os.listdir(tmp_path) == [name] and (tmp_path / name).read_text() == "precious"


@pytest.mark.parametrize("arguments", [[], [""], ["keys/"], ["a", "--cluster", "b"]])
def test_keygen_needs_one_name(tmp_path, arguments):
    assert ctl("keygen", *arguments, cwd=tmp_path).returncode == 2
    assert os.listdir(tmp_path) == []


def test_the_printed_flags_secure_a_cluster(tmp_path):
    printed = ctl("keygen", "--cluster", tmp_path / "keys").stdout.splitlines()
    for_nodes, for_ctl = printed[1].split(), printed[3].split()
    assert stat.S_IMODE((tmp_path / "keys/http.token").stat().st_mode) == 0o600
    with Daemon(*for_nodes, "--name=a", "--http-listen=127.0.0.1:0") as a, \
            Daemon(*for_nodes, "--name=b", "--seeds", a.ready().address) as b:
        assert ctl(*for_ctl, f"--timeout={PATIENCE * SLOWER}s", "wait", "--members=2",
                   node=a.address).returncode == 0
        env = environment(SHARDBUS_CLIENT_KEY=for_ctl[1], SHARDBUS_SERVER_KEY=for_ctl[3])
        assert ctl("ask", "echo", "e", "x", "1", node=b.ready().address, env=env).stdout == "1\n"
        assert ctl("cordon", "b", node=a.address, env=env).returncode == 0
        assert not [line for line in a.lines() if "warn  security." in line]


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    keys = Keys(tmp_path_factory.mktemp("keys"))
    keys.shop = keys.admit("shop", call={"counter": ["add", "get"], "absent": ["*"]})
    keys.watcher = keys.admit("watcher", monitor=True)
    return keys


@pytest.fixture(scope="module")
def node(keys):
    with keys.daemon("--name=a", "--store=memory") as daemon:
        yield daemon.ready().address


@pytest.mark.full
def test_call_rights_suffice_for_ask_and_tell(keys, node):
    def run(*arguments):
        return keys.ctl("--json", *arguments, node=node, key=keys.shop)

    for extra in ([], ["--operation=once"], ["--operation=once"]):
        assert run("tell", "counter", "c", "add", '{"amount": 2}', *extra).returncode == 0
    assert json.loads(run("ask", "counter", "c", "get").stdout) == {"reply": 4}
    assert json.loads(run("where", "counter", "c").stdout)["owner"] == "a"
    assert error_of(run("ask", "absent", "x", "get"), 1)["name"] == "no_such_type"
    assert error_of(run("where", "absent", "x"), 1)["name"] == "no_such_type"
    for denied in ("tell counter c reset", "ask counter c reset", "status", "wait"):
        error = error_of(run(*denied.split()), 1)
        assert error["name"] == "not_authorised" and "access_file" in error["hint"]
    assert json.loads(run("ask", "counter", "c", "get").stdout) == {"reply": 4}


@pytest.mark.parametrize("command", ["status", "members", "shards", "stats", "handoffs", "wait",
                                     "plan", "moves", "history", "store status"])
def test_monitor_suffices_to_look(keys, node, command):
    done = keys.ctl(*command.split(), node=node, key=keys.watcher)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("command", ["cordon a", "down a --force", "entities counter", "hot",
                                     "events --for 1s", "state counter c", "activate counter c"])
def test_monitor_suffices_for_nothing_else(keys, node, command):
    done = keys.ctl("--json", *command.split(), node=node, key=keys.watcher)
    assert error_of(done, 1)["name"] == "not_authorised"


@pytest.mark.parametrize("command", ["status", "wait"])
def test_a_failed_authentication_says_what_to_do(keys, node, command):
    flags = ("--json", "--timeout=20s", command)
    missing = error_of(ctl(*flags, node=node), 1)
    assert missing["name"] == "not_authorised" and "--client-key" in missing["hint"]
    unknown = error_of(keys.ctl(*flags, node=node, key=keys.make(f"stranger-{command}")), 1)
    assert "authentication failed" in unknown["text"] and "access file" in unknown["text"]


def test_wrong_key_flags_are_usage_errors_and_show_no_secret(keys, node):
    client, server = keys.admin.secret_file, keys.node.public_file
    for given, expected in [((client, ""), "needs --server-key"),
                            (("", server), "needs --client-key"),
                            ((client + ".absent", server), ".absent"),
                            ((keys.admin.public_file, server), "no secret key"),
                            (("x" + keys.admin.secret, server), "may be a secret"),
                            ((client, "x" + keys.node.secret), "may be a secret")]:
        done = ctl("--client-key", given[0], "--server-key", given[1], "status", node=node)
        assert done.returncode == 2 and expected in done.stderr
        keys.assert_no_secret(done.stderr)


def test_a_benchmark_uses_the_keys_only_with_node(keys, node):
    short = ("bench", "throughput", "--asks=2000", "--entities=10")
    assert keys.ctl_json(*short, "--tells", node=node)["lost"] == 0
    assert keys.ctl_json(*short, "--layout=processes", "--nodes=1", node=None)["replies"] == 2000


@pytest.mark.full
def test_bench_curve_compares_two_clusters(tmp_path):
    done = ctl("--json", "bench", "curve", "--nodes=2", "--asks=5000", "--rounds=2",
               env=environment(TMPDIR=str(tmp_path)))
    assert done.returncode == 0, done.stderr
    result = json.loads(done.stdout)
    assert (result["transport"], result["window"], result["replies"]) == ("tcp", 1024, 20_000)
    ratio = result["curve_cpu_us_per_ask"] / result["plain_cpu_us_per_ask"]
    assert result["cpu_ratio_min"] - 0.01 <= ratio <= result["cpu_ratio_max"] + 0.01
    assert os.listdir(tmp_path) == []
