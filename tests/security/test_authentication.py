"""Who gets in: missing, unknown and revoked keys on every socket, and what each side is told."""

import contextlib
import pathlib
import re
import secrets
import socket
import subprocess
import time
import urllib.error
import urllib.request

import msgpack
import pytest
import shardbus
import zmq
from daemons import BIN, PATIENCE, SOURCE, Daemon, ctl, environment, free_port, run_daemon
from keyed import access_text, fixture_keys, reload  # noqa: F401
from raw_peer import (
    ERROR,
    GREETING,
    HELLO,
    HERE,
    NO_SESSION,
    READY,
    REJECT,
    WHO,
    RawPeer,
    ask,
    closed_by_other,
    descriptors,
    pack,
    resident,
    tcp,
    tell,
    wait_until,
)

NOT_AUTHORISED = shardbus.NotAuthorised.code
DOWN, DIGEST = 61, 62
INTRUDERS = ["no key", "unknown key", "revoked key"]
ATTACK = b"".join([
    ask(1, "safe", "get", type_name="kv"), tell("safe", "set", msgpack.packb("stolen"), "kv"),
    ask(2, "", "order", msgpack.packb({"order": "cordon", "node": "a"}), "$node"),
    pack(WHO, 0, None), pack(HELLO, 0, None, {"version": [1, 0], "role": "client"})])


def sockets(node):
    front, peer = node.address, node.fields["peer"]
    return {"front": front, "peer": peer, "gossip": node.fields["gossip"],
            "unix front": front.replace("tcp://", "ipc://@shardbus/"),
            "unix peer": peer.replace("tcp://", "ipc://@shardbus/")}


def knock(keys, node, name, key, frame=ATTACK):
    """Connects to one of the sockets with a key, or None, and sends `frame` or subscribes."""
    kind, options = (zmq.SUB, {"SUBSCRIBE": b""}) if name == "gossip" else (zmq.DEALER, {})
    address = sockets(node)[name]
    peer = keys.peer(address, key, kind, **options) if key else RawPeer(address, kind, **options)
    if name != "gossip":
        with contextlib.suppress(zmq.Again):  # refused already
            peer.send(frame, flags=zmq.DONTWAIT)
    return peer


def admitted(keys, node, name, key):
    """Gives a connection over which the node has sent something."""
    peer = knock(keys, node, name, key, pack(WHO, 0, None))
    peer.receive({"gossip": DIGEST, "front": HERE, "peer": NO_SESSION}[name.split()[-1]])
    return peer


def intruder_key(keys, node, who):
    """The revoked one was a node key, which every socket admitted."""
    if who != "revoked key":
        return keys.make("stranger") if who == "unknown key" else None
    key = keys.admit_node("former")
    reload(node)
    for name in sockets(node):
        with admitted(keys, node, name, key):
            pass
    keys.revoke_node(key)
    reload(node)
    return key


def members(keys, node, **more):
    return sorted(member["name"] for member in keys.inspect(node, "members", **more))


@pytest.mark.parametrize("who", INTRUDERS)
def test_an_intruder_reads_and_changes_nothing_on_any_socket(keys, who):
    with keys.daemon("--name", "a", "--log-level", "debug") as node:
        with shardbus.connect(node.ready().address, **keys.client()) as bus:
            bus.entity("kv", "safe").ask("set", "treasure")
            key = intruder_key(keys, node, who)
            for name in sockets(node):
                with knock(keys, node, name, key) as peer:
                    peer.is_cut()
                    assert not peer.socket.poll(0), name
            assert bus.entity("kv", "safe").ask("get") == "treasure"
        assert keys.inspect(node, "moves")["cordoned"] == []
        assert members(keys, node) == ["a"]
        if key:
            assert keys.counted(node, "auth_failures") >= len(sockets(node))
            for port in ("front", "peer", "gossip"):
                assert f"reason=unknown_key key={key.public}" in node.wait_for_line(f"port={port} ")


def test_frames_that_skip_the_handshake_get_only_the_greeting(keys):
    frames = READY + b"\x02" + len(ATTACK).to_bytes(8, "big") + ATTACK
    greetings = [GREETING, GREETING.replace(b"NULL\0", b"CURVE"),
                 GREETING.replace(b"NULL\0", b"PLAIN"), GREETING[:10] + b"\x01\x05", b"\x01\x00"]
    with keys.daemon("--name", "a") as node:
        for name, address in sockets(node.ready()).items():
            for greeting in greetings:
                with tcp(address) if "unix" not in name else socket.socket(socket.AF_UNIX) as raw:
                    if "unix" in name:
                        raw.connect(address.replace("ipc://@", "\0"))
                    raw.sendall(greeting + frames)
                    assert len(closed_by_other(raw)) <= len(GREETING), (name, greeting)
        assert keys.ctl_json("ask", "kv", "safe", "get", node=node.address) == {"reply": None}
        assert keys.inspect(node, "moves")["cordoned"] == []
        node.wait_for_log("reason=no_key")


def http_status(url, token=None):
    request = urllib.request.Request(url, headers={"Authorization": f"Bearer {token}"} if token
                                     else {})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                request, timeout=PATIENCE) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


@contextlib.contextmanager
def node_with_http(keys):
    """Gives the node, its URL, and a token that it has stopped accepting."""
    old, new, path = secrets.token_hex(20), secrets.token_hex(20), keys.folder / "http.token"
    path.touch(0o600)
    path.write_text(old)
    with keys.daemon("--name", "hidden-name", "--http-listen", "127.0.0.1:0",
                     "--http-token-file", path) as node:
        url = "http://" + node.ready().fields["http"].removeprefix("http://").rstrip("/")
        assert b"hidden-name" in http_status(f"{url}/metrics", old)[1]
        path.write_text(new)
        reload(node)
        wait_until(lambda: http_status(f"{url}/metrics", new)[0] == 200, "the new token works")
        yield node, url, old
        assert not [line for line in node.lines() if old in line or new in line]


def test_http_shows_nothing_without_the_current_token(keys):
    with node_with_http(keys) as (_, url, revoked):
        for token in (None, secrets.token_hex(20), revoked):
            for path in ("/", "/metrics", "/api/status", "/api/traffic", "/healthz", "/readyz"):
                status, body = http_status(url + path, token)
                assert status == (200 if path.endswith("z") else 401), path
                assert b"hidden-name" not in body


@pytest.mark.full
@pytest.mark.parametrize(("who", "rounds"), [("revoked key", 15), *(
    (who, 500) for who in INTRUDERS)])
def test_refused_connections_leave_memory_flat(keys, who, rounds):
    large = tell("safe", "set", msgpack.packb(bytes(900_000)), "kv")
    with node_with_http(keys) as (node, url, revoked):
        key, pid = intruder_key(keys, node, who), node.process.pid
        token = {"no key": None, "unknown key": "x" * 40, "revoked key": revoked}[who]

        def attack(count):
            for _ in range(count):
                for name in sockets(node):
                    with knock(keys, node, name, key, large) as peer:
                        peer.is_cut()
                assert http_status(f"{url}/metrics", token)[0] == 401

        attack(5)
        memory, files = resident(pid), descriptors(pid)
        attack(rounds)
        wait_until(lambda: descriptors(pid) <= files, "the connections are closed")
        growth = resident(pid) - memory
        print(f"{who}: {rounds * 6} refused connections, {growth >> 10} KiB of growth")
        # The address sanitizer keeps freed memory in quarantine.
        assert growth < (300 << 20 if BIN.parent.name == "asan" else 2 << 20)


def test_a_client_key_cannot_act_as_a_node(keys):
    with keys.daemon("--name", "a") as node:
        node.ready()
        for name in ("peer", "unix peer", "gossip"):
            with knock(keys, node, name, keys.admin) as peer:
                peer.is_cut()
                assert not peer.socket.poll(0), name
        node.wait_for_log("reason=not_a_node_key")
        with keys.peer(node.address) as peer:
            peer.greet()
            peer.send(pack(DOWN, 0, 7, keys.inspect(node, "status")["key"]))
            assert peer.receive(ERROR)[3] == NOT_AUTHORISED
        with keys.peer(node.address) as peer:
            peer.send(pack(WHO, 0, None))
            hello = {"version": [1, 0], "role": "node", "node": peer.receive(HERE)[3]["node"]}
            peer.send(pack(HELLO, 0, None, hello))
            assert peer.receive()[0] == REJECT
        with joiner(keys, node, keys.admin, keys.node) as impostor:
            impostor.wait_for_log("link.not_authorised")
            assert members(keys, node) == ["a"]


def test_revocation_closes_every_kind_of_live_connection(keys):
    key = keys.admit("shop", call={"echo": ["*"]})
    with keys.daemon() as node, contextlib.ExitStack() as stack:
        addresses = sockets(node.ready())
        silent, implicit, greeted, local, other = (
            stack.enter_context(keys.peer(addresses[name], whose, IMMEDIATE=1))
            for name, whose in [*[("front", key)] * 3, ("unix front", key), ("front", keys.admin)])
        assert silent.socket.poll(PATIENCE * 1000, zmq.POLLOUT)  # its handshake is complete
        implicit.call(1)
        for peer in (greeted, local, other):
            peer.greet()
        keys.revoke("shop")
        reload(node)
        for peer in (silent, implicit, greeted, local):
            peer.is_cut()
        other.call(2)
        node.wait_for_log("security.revoked")
        assert keys.counted(node, "revoked") >= 3


def test_a_revoked_session_is_told_why(keys):
    key = keys.admit("shop")
    with keys.daemon() as node, keys.peer(node.ready().address, key) as peer:
        peer.greet()
        keys.revoke("shop")
        reload(node)
        assert peer.receive(NO_SESSION)[3]["code"] == NOT_AUTHORISED


def test_a_revoked_node_key_loses_its_connections(keys):
    key = keys.admit_node("former")
    with keys.daemon() as node, contextlib.ExitStack() as stack:
        peers = [stack.enter_context(admitted(keys, node, name, key))
                 for name in sockets(node.ready())]
        keys.revoke_node(key)
        reload(node)
        for peer in peers:
            peer.is_cut()


@pytest.mark.parametrize("route", ["any", pytest.param("owners", marks=pytest.mark.full)])
def test_a_revoked_python_client_says_so_and_recovers(keys, route):
    key = keys.admit("shop", call={"echo": ["*"]})
    with (keys.daemon() as node,
          shardbus.connect(node.ready().address, route=route, **keys.client(key)) as bus):
        def outcome():
            try:
                return bus.entity("echo", "e").ask("echo", "answered", timeout=None)
            except (shardbus.NotAuthorised, shardbus.UnknownOutcome) as error:
                return error.name

        assert outcome() == "answered"
        keys.change("shop", keys=[keys.make("other")])
        reload(node)
        assert outcome() != "answered"
        wait_until(lambda: outcome() == "not_authorised", "it is refused")
        keys.change("shop", keys=[key])
        reload(node)
        wait_until(lambda: outcome() == "answered", "it is admitted again")


def test_nodes_may_have_their_own_keys_and_a_revoked_member_is_removed(keys):
    own = {"b": keys.admit_node("b"), "c": keys.admit_node("c")}
    with keys.cluster(node_keys=own) as nodes:
        for route in ("any", "owners"):
            with shardbus.connect(nodes["c"].address, route=route, **keys.client()) as bus:
                for number in range(50):
                    assert bus.entity("echo", str(number)).ask("echo", number) == number
                assert {one.owner for one in bus.control().allocations("echo")} == set("abc")
                if route == "owners":
                    wait_until(lambda: sum(one.state == "open" for one in bus.link.session.sessions)
                               == 3, "it is connected to every owner")
        keys.revoke_node(own["c"])
        reload(nodes["a"], nodes["b"])
        wait_until(lambda: members(keys, nodes["a"]) == members(keys, nodes["b"], server=own["b"])
                   == ["a", "b"], "c is removed")
        keys.wait_for_members(2, nodes["a"].address)
        assert nodes["c"].process.poll() is None  # it was not its death that removed it


# --- a wrong key is reported, by each kind of program (scenario H123) ---

def joiner(keys, seed, key, *trusted):
    """A node with its own access file, or a plain one if `key` is None."""
    path = keys.folder / "joiner.toml"
    path.write_text(access_text({}, trusted))
    flags = ("--node-key", key.secret_file, "--access-file", path) if key else ()
    keys.daemons.append(Daemon("--name", "j", "--seeds", seed.address, *flags))
    return keys.daemons[-1]


def flags_of(own, server):
    return ("--client-key", own, "--server-key", server) if own else ()


@pytest.mark.parametrize("reason", ["unknown_key", "wrong_server_key", "no_key", "plain node"])
def test_h123_a_failed_handshake_is_reported_on_both_sides(keys, reason):
    stranger = keys.make("stranger")
    own, server = {"unknown_key": (stranger, keys.node), "wrong_server_key": (keys.admin, stranger),
                   "no_key": (None, None), "plain node": (stranger, keys.node)}[reason]
    files = (own.secret_file, server.public_file) if own else (None, None)
    with Daemon("--name", "a") if reason == "plain node" else keys.daemon("--name", "a") as node:
        address, began = node.ready().address, time.monotonic()
        # Whoever reported the refusal only at its timeout would outlast the test.
        done = ctl(*flags_of(*files), "--timeout", "1h", "status", node=address)
        assert done.returncode == 1 and "not_authorised" in done.stderr, done.stderr
        with pytest.raises(shardbus.NotAuthorised) as raised:
            shardbus.connect(address, timeout=3600, client_key=files[0], server_key=files[1])
        with joiner(keys, node, own, *[server] if own else []) as refused:
            logged = refused.wait_for_line("join.not_authorised")
        for text in (done.stderr, str(raised.value), logged):
            assert "authentication failed: " in text and address.removeprefix("tcp://") in text
            keys.assert_no_secret(text)
        assert not [line for line in refused.lines() if "member.up" in line]
        if reason != "plain node":
            node.wait_for_log(f"reason={reason}")
            lines = [line for line in node.lines() if "security.refused" in line]
            repeats = 1 + (time.monotonic() - began) // 10
            assert len(lines) <= repeats * len({line.partition("port=")[2] for line in lines})
            assert members(keys, node) == ["a"]


@pytest.mark.full
@pytest.mark.parametrize("program", ["python", "node"])
@pytest.mark.parametrize("wrong", ["own key", "server key"])
def test_h123_attempts_back_off(keys, program, wrong):
    stranger = keys.make("stranger")
    own, server = (stranger, keys.node) if wrong == "own key" else (keys.admin, stranger)
    with keys.daemon() as node:
        node.ready()
        with joiner(keys, node, own, server) if program == "node" else shardbus.Client(
                node.address, client_key=own.secret_file, server_key=server.public_file):
            node.wait_for_log("security.refused")
            began = time.monotonic()
            time.sleep(6)  # the interval that is measured
            attempts = keys.counted(node, "auth_failures")
            print(f"{program} with a wrong {wrong}: {attempts} attempts in 6 s")
            assert 2 <= attempts <= 10 + 4 * (time.monotonic() - began)


DAMAGE = {"39 characters": lambda key, other: key[:39], "41 characters": lambda key, _: key + "a",
          "all zeros": lambda *_: "0" * 40, "not Z85": lambda key, _: key[:39] + "~",
          "another pair's": lambda _, other: other}


@pytest.mark.parametrize("damage", [*DAMAGE, "swapped"])
def test_h123_a_bad_certificate_is_refused_before_connecting(keys, damage):
    own, server = keys.admin.secret_file, keys.node.public_file
    if damage == "swapped":
        own, server = server, own
    else:
        path, secret = pathlib.Path(own), keys.admin.secret
        path.write_text(path.read_text().replace(secret, DAMAGE[damage](secret, keys.node.secret)))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address = f"tcp://127.0.0.1:{listener.getsockname()[1]}"
        tool = ctl(*flags_of(own, server), "status", node=address)
        node = run_daemon("--listen", "tcp://127.0.0.1:0", "--seeds", address, "--node-key", own)
        with pytest.raises(shardbus.InvalidArgument) as raised:
            shardbus.connect(address, client_key=own, server_key=server)
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()
    assert (tool.returncode, node.returncode) == (2, 2)
    for text in (tool.stderr, node.stderr, str(raised.value)):
        assert own in text and keys.admin.secret[:30] not in text
        keys.assert_no_secret(text)


@pytest.mark.full
def test_the_commands_of_the_manual_secure_three_nodes(tmp_path):
    page = (SOURCE / "lib/docs/deploy/security.md").read_text()
    setup, use = re.findall(r"```console\n(.*?)```", page, re.S)[:2]
    assert setup.count("$ ") <= 3
    lines = (setup + use).splitlines()
    script = "\n".join(line[2:] for line in lines if line.startswith(("$ ", "> ")))
    ports = {f"74{n}0": str(free_port()) for n in range(3)}
    script = re.sub("74[012]0", lambda match: ports[match[0]], script)
    script = script.replace("shardbusctl wait", f"shardbusctl --timeout {PATIENCE}s wait")
    script += "\nunset SHARDBUS_CLIENT_KEY SHARDBUS_SERVER_KEY; shardbusctl status"
    done = subprocess.run(
        ["bash", "-c", f"trap 'kill -9 $(jobs -p) 2>/dev/null; wait' EXIT\n{script}"], cwd=tmp_path,
        capture_output=True, text=True, timeout=3 * PATIENCE, check=False,
        env=environment(PATH=f"{BIN}:/usr/bin:/bin"))
    expected = [line for line in use.splitlines() if not line.startswith(("$ ", "> "))]
    assert done.stdout.splitlines()[-len(expected):] == expected, done.stderr
    assert done.returncode == 1 and "authentication failed" in done.stderr
