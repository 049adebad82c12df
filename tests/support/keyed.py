"""Certificates, access files, and daemons and peers with CURVE keys.

    keys = Keys(tmp_path)
    shop = keys.admit("shop", call={"counter": ["*"]})
    with keys.daemon() as node, keys.peer(node.ready().address, shop) as peer:
        peer.greet()
        keys.revoke("shop")
        reload(node)

All keys are generated for the test; none is committed.
"""

import contextlib
import json
import pathlib
import signal
from typing import NamedTuple

import msgpack
import pytest
import zmq
import zmq.auth
from daemons import PATIENCE, Daemon, ctl, free_port
from raw_peer import ERROR, REPLY, RawPeer, ask

EVERYTHING = {"call": {"*": ["*"]}, "host": ["*"], "admin": True}


class Key(NamedTuple):
    public: str  # Z85
    secret: str
    public_file: str
    secret_file: str


def make_key(folder, name):
    """Writes NAME.key and NAME.key_secret (mode 0600) with pyzmq."""
    pathlib.Path(folder).mkdir(parents=True, exist_ok=True)
    public_file, secret_file = zmq.auth.create_certificates(str(folder), name)
    pathlib.Path(secret_file).chmod(0o600)
    public, secret = zmq.auth.load_certificate(secret_file)
    return Key(public.decode(), secret.decode(), public_file, secret_file)


def _toml(value):
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{json.dumps(k)} = {_toml(v)}" for k, v in value.items()) + " }"
    if isinstance(value, Key):
        return json.dumps(value.public)
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(_toml, value)) + "]"
    return json.dumps(value)


def access_text(clients, nodes=()):
    """`clients` maps names to their fields; a key may be a Key or Z85 text."""
    lines = ["version = 1", f"nodes = {_toml(list(nodes))}"]
    for name, fields in clients.items():
        lines += ["", f"[clients.{json.dumps(name)}]"]
        lines += [f"{field} = {_toml(value)}" for field, value in fields.items()]
    return "\n".join(lines) + "\n"


def reload(*daemons, succeeds=True):
    """Sends SIGHUP to each daemon and waits for the outcome. Gives the last one's log line."""
    line = ""
    for daemon in daemons:
        start = len(daemon.lines())
        daemon.send(signal.SIGHUP)
        line = daemon.wait_for_line("security.reloaded", "security.reload_failed", start=start)
        assert ("security.reloaded" in line) == succeeds, line
    return line


def curve_peer(address, key, server, kind=zmq.DEALER, **options):
    """A RawPeer that authenticates as `key` and expects the node to have the key `server`."""
    return RawPeer(address, kind, CURVE_PUBLICKEY=key.public.encode(),
                   CURVE_SECRETKEY=key.secret.encode(), CURVE_SERVERKEY=server.public.encode(),
                   **options)


class Keys:
    """The keys and the access file of one cluster, in a folder.

    It starts with the node key `node` and the client `admin`, which has every right. `clients`
    and `nodes` may be changed directly; `write` then updates the files.
    """

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.access_file = self.folder / "access.toml"
        self.server_keys = self.folder / "servers"  # has the public certificate of each of `nodes`
        self.server_keys.mkdir(parents=True)
        self.made = []  # every key, for checks that no secret is shown
        self.daemons = []  # likewise
        self.node = self.make("node")
        self.nodes = [self.node]
        self.clients = {}
        self.admin = self.admit("admin", **EVERYTHING)

    def make(self, name):
        """Gives a new key that is not in the access file."""
        self.made.append(make_key(self.folder, name))
        return self.made[-1]

    def admit(self, name, **rights):
        """Adds a client with a new key, and gives the key."""
        key = self.make(name)
        self.clients[name] = {"keys": [key], **rights}
        self.write()
        return key

    def change(self, name, **fields):
        """Replaces fields of a client, such as `call` or `keys`."""
        self.clients[name].update(fields)
        self.write()

    def revoke(self, name):
        del self.clients[name]
        self.write()

    def admit_node(self, name):
        """Adds a further node key, and gives it."""
        self.nodes.append(self.make(name))
        self.write()
        return self.nodes[-1]

    def revoke_node(self, key):
        self.nodes.remove(key)
        self.write()

    def write(self):
        """Replaces each file atomically, since running processes may read them."""
        self._replace(self.access_file, access_text(self.clients, self.nodes))
        wanted = {pathlib.Path(key.public_file).name: key for key in self.nodes}
        for name, key in wanted.items():
            self._replace(self.server_keys / name, pathlib.Path(key.public_file).read_text())
        for path in self.server_keys.iterdir():
            if path.name not in wanted:
                path.unlink()

    def _replace(self, path, text):
        draft = self.folder / "draft"
        draft.write_text(text)
        draft.replace(path)

    def options(self, key=None):
        """The flags of a shardbusd with this node key (default: `node`)."""
        return ("--node-key", (key or self.node).secret_file,
                "--access-file", str(self.access_file))

    def daemon(self, *arguments, key=None, **more):
        """A Daemon; call `ready` on it."""
        self.daemons.append(Daemon(*self.options(key), *arguments, **more))
        return self.daemons[-1]

    @contextlib.contextmanager
    def cluster(self, *arguments, names="abc", node_keys=None):
        """Gives the daemons by name once they agree. The first is the seed and the coordinator.

        `node_keys` maps names to keys; the others have `node`.
        """
        with contextlib.ExitStack() as stack:
            first = f"tcp://127.0.0.1:{free_port()}"
            nodes = {}
            for name in names:
                place = {"listen": f"tcp://127.0.0.1:{free_port()}" if nodes else first}
                seeds = ("--seeds", first) if nodes else ()
                nodes[name] = stack.enter_context(self.daemon(
                    "--name", name, "--min-members", str(len(names)), *seeds, *arguments,
                    key=(node_keys or {}).get(name), **place))
            for node in nodes.values():
                node.ready()
            self.wait_for_members(len(names), first)
            yield nodes

    def wait_for_members(self, count, node):
        done = self.ctl("--timeout", f"{PATIENCE}s", "wait", "--members", str(count), node=node)
        assert done.returncode == 0, done.stderr

    def peer(self, address, key=None, kind=zmq.DEALER, server=None, **options):
        """A raw CURVE peer (default: `admin`) of a node with key `server` (default: `node`)."""
        return curve_peer(address, key or self.admin, server or self.node, kind, **options)

    def inspect(self, node, method, payload=None, server=None):
        """Asks a daemon's `$node` as `admin`, for a tenth of the CPU that shardbusctl takes."""
        with self.peer(node.address, server=server) as peer:
            peer.send(ask(1, "", method, msgpack.packb(payload), "$node"))
            answer = peer.receive(REPLY, ERROR)
        assert answer[0] == REPLY, answer
        return msgpack.unpackb(answer[3])

    def counted(self, node, name):
        return self.inspect(node, "status")["counters"][name]

    def client(self, key=None):
        """Keyword arguments for the Python package's clients and workers (default: `admin`)."""
        return {"client_key": (key or self.admin).secret_file, "server_key": str(self.server_keys)}

    def ctl(self, *arguments, node, key=None, **more):
        """Runs shardbusctl with a client key (default: `admin`)."""
        return ctl("--client-key", (key or self.admin).secret_file,
                   "--server-key", str(self.server_keys), *arguments, node=node, **more)

    def ctl_json(self, *arguments, node, key=None):
        """Runs shardbusctl --json, which has to succeed, and gives what it printed."""
        done = self.ctl("--json", *arguments, node=node, key=key)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def assert_no_secret(self, text):
        for key in self.made:
            assert key.secret not in text, f"the secret key in {key.secret_file} is shown"


@pytest.fixture(name="keys")
def fixture_keys(tmp_path, caplog):
    """Keys, and afterwards the check that no daemon and no Python logger has shown a secret."""
    caplog.set_level("DEBUG", "shardbus")
    keys = Keys(tmp_path)
    yield keys
    logged = [record.getMessage() for record in caplog.get_records("call")]
    logged += [line for daemon in keys.daemons for line in daemon.lines()]
    keys.assert_no_secret("\n".join(logged))
