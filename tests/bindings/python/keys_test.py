"""Handshakes and denials against a mock node. tests/security has the cases on real ones."""

import asyncio
import contextlib
import shutil
import socket
import subprocess
import sys
import threading

import fake_broker
import pytest
import shardbus
import zmq
from daemons import SOURCE, environment, free_port
from fake_broker import FakeBroker
from keyed import fixture_keys  # noqa: F401
from raw_peer import wait_until
from shardbus.session.rejections import Rejections

LONG = 3600  # a refusal that waited for this timeout would hang its test
ROUTES = pytest.mark.parametrize("route", ["any", "owners"])


class KeyedBroker(FakeBroker):
    """Admits the keys in `admitted`, and denies the method `secret`."""

    def __init__(self, key, *admitted):
        self.admitted = {one.public for one in admitted}
        self._key = key
        super().__init__()

    def before_bind(self, context, router):
        router.curve_server = True
        router.curve_secretkey = self._key.secret.encode()
        zap = context.socket(zmq.REP)
        zap.bind("inproc://zeromq.zap.01")
        threading.Thread(target=self._authenticate, args=(zap,), daemon=True).start()

    def _authenticate(self, zap):
        with zap, contextlib.suppress(zmq.ContextTerminated):
            while True:
                request = zap.recv_multipart()
                known = zmq.utils.z85.encode(request[6]).decode() in self.admitted
                zap.send_multipart([*request[:2], b"200" if known else b"400", b"", b"", b""])

    def _route(self, peer, envelope, empty):
        if envelope[5] == "secret":
            self._send(peer, [fake_broker.ERROR, 0, envelope[2], 17, "may not call secret"])
        else:
            super()._route(peer, envelope, empty)

    def revoke_all(self):
        def run():
            self.admitted = set()
            self.reject = {"code": 17, "text": "the key was revoked"}
            for peer in self._sessions:
                self._send(peer, [fake_broker.NO_SESSION, 0, None, self.reject])
            self._sessions.clear()
        self.do(run)


@shardbus.host("thing")
class Thing:
    def __init__(self, ctx):
        pass

    def get(self):
        return 7


@pytest.fixture(name="broker")
def fixture_broker(keys):
    with KeyedBroker(keys.node, keys.admin) as broker:
        yield broker


def admitted_ask(entity, method):
    with contextlib.suppress(shardbus.NotAuthorised):
        return [entity.ask(method, timeout=LONG)]
    return None


def test_clients_and_workers_connect_with_keys(keys, broker):
    async def ask():
        async with await shardbus.connect_async(broker.address, **keys.client()) as bus:
            return await bus.entity("thing", "t").ask("get")

    with shardbus.Worker(broker.address, [Thing], **keys.client()):
        assert asyncio.run(ask()) == 7


def test_every_server_key_is_tried(keys):
    last = [keys.admit_node(f"other-{number:02}") for number in range(30)][-1]
    with (KeyedBroker(last, keys.admin) as broker,
          shardbus.connect(broker.address, timeout=LONG, **keys.client()) as bus):
        assert bus.entity("echo", "e").ask("echo", 1) == 1


@pytest.mark.parametrize("kind", ["any", "owners", "async", "worker"])
@pytest.mark.parametrize("reason", ["requires a key", "has no key", "wrong server key",
                                    "does not admit"])
def test_a_refusal_says_why_without_waiting(keys, kind, reason):
    stranger = keys.make("stranger")
    broker = FakeBroker() if reason == "has no key" else KeyedBroker(
        stranger if reason == "wrong server key" else keys.node, stranger)
    given = {} if reason == "requires a key" else keys.client()
    with broker, pytest.raises(shardbus.NotAuthorised, match="authentication failed: ") as raised:
        if kind == "worker":
            shardbus.Worker(broker.address, [Thing], **given).start(LONG)
        elif kind == "async":
            asyncio.run(shardbus.connect_async(broker.address, timeout=LONG, **given))
        else:
            shardbus.connect(broker.address, timeout=LONG, route=kind, **given)
    assert reason in raised.value.text and broker.address in raised.value.text
    assert not broker.seen


def test_a_dead_address_does_not_delay_a_refusal_and_a_live_one_is_used(keys, broker):
    with pytest.raises(shardbus.NotAuthorised):
        shardbus.connect([broker.address, f"127.0.0.1:{free_port()}"], timeout=LONG)
    with FakeBroker() as plain, shardbus.connect([broker.address, plain.address]):
        assert plain.welcomed == 1


@pytest.mark.parametrize("keyed", [True, False])
def test_a_server_that_only_closes_is_unreachable(keys, keyed):
    def close_all():
        with contextlib.suppress(OSError):
            while True:
                server.accept()[0].close()

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=close_all, daemon=True).start()
        with pytest.raises(shardbus.Unreachable):
            shardbus.connect(f"127.0.0.1:{server.getsockname()[1]}", timeout=0.4,
                             **(keys.client() if keyed else {}))
        server.shutdown(socket.SHUT_RDWR)


def test_files_are_read_again_after_a_failed_handshake(keys, broker):
    node, client = keys.make("node2"), keys.make("client2")
    with (KeyedBroker(node, client) as second,
          shardbus.connect([broker.address, second.address], **keys.client()) as bus):
        shutil.copy(node.public_file, keys.server_keys)
        shutil.copy(client.secret_file, keys.admin.secret_file)
        broker.vanish()
        second.wait_until(lambda: second.welcomed, LONG)
        assert bus.entity("echo", "e").ask("echo", 1) == 1


def test_a_file_that_has_become_invalid_keeps_the_old_keys(keys, broker, caplog):
    with (KeyedBroker(keys.make("stranger")) as second,
          KeyedBroker(keys.node, keys.admin) as third,
          shardbus.connect([broker.address, second.address, third.address], **keys.client())):
        (keys.server_keys / "node.key").write_text("half")
        broker.vanish()
        third.wait_until(lambda: third.welcomed, LONG)
    assert caplog.text.count("keeping the previous keys") == 1


@ROUTES
def test_a_refused_client_fails_fast_and_keeps_its_tells(keys, broker, route):
    broker.admitted = set()
    with shardbus.Client(broker.address, route=route, max_waiting=8, **keys.client()) as bus:
        counter, told = bus.entity("counter", "c"), 0
        with contextlib.suppress(shardbus.NotAuthorised):
            counter.tell("add", {"amount": 1})
            told = 1
        for _ in range(20):  # more than max_waiting
            with pytest.raises(shardbus.NotAuthorised, match="does not admit"):
                counter.ask("get", timeout=None)
        with pytest.raises(shardbus.NotAuthorised):
            counter.tell("add", {"amount": 1})
        broker.admitted = {keys.admin.public}
        assert wait_until(lambda: admitted_ask(counter, "get"), "it is admitted") == [told]


def test_revocation_ends_a_flush_and_a_waiting_tell(keys, broker, caplog):
    broker.credit = [0, 0]
    bus = shardbus.connect(broker.address, max_waiting=2, **keys.client())
    counter = bus.entity("counter", "c")

    async def wait():
        for _ in range(2):
            await counter.tell_wait_async("add", {"amount": 1})
        both = asyncio.gather(bus.flush_async(None), counter.tell_wait_async("add"),
                              return_exceptions=True)
        asyncio.get_running_loop().call_soon(broker.revoke_all)
        return await asyncio.wait_for(both, LONG)

    flushed, told = asyncio.run(wait())
    assert isinstance(flushed, shardbus.NotAuthorised) and isinstance(flushed, shardbus.Undelivered)
    assert (flushed.pending, flushed.lost) == (2, 0) and "revoked" in flushed.text
    assert isinstance(told, shardbus.NotAuthorised)
    assert "ended the session: not_authorised: the key was revoked" in caplog.text
    bus.close(timeout=0.01)


def test_denied_tells_are_logged_once_and_fail_one_flush(keys, broker, caplog):
    with shardbus.connect(broker.address, **keys.client()) as bus:
        counter = bus.entity("counter", "c")
        for _ in range(50):
            counter.tell("secret")
            counter.tell("add", {"amount": 1})
        with pytest.raises(shardbus.NotAuthorised, match=r"50 denied \(may not call") as raised:
            bus.flush(LONG)
        assert (raised.value.lost, raised.value.may_have_happened) == (50, False)
        assert caplog.text.count("a tell was denied") == 1
        bus.flush(LONG)
        assert counter.ask("get") == 50
        counter.tell("secret")
    assert "stopped with 1 tell denied" in caplog.text


def test_refused_keys_back_off():
    rejections = Rejections(["a"])
    pauses = [rejections.add("a", True, rejections.key_pause, True)[0] for _ in range(5)]
    assert pauses == [0.5, 1, 2, 5, 5]
    rejections.session_opened()
    assert rejections.key_pause == 0.5


def test_the_command_line_takes_keys(keys, broker):
    def run(*flags, **variables):
        return subprocess.run(
            [sys.executable, "-m", "shardbus", "--connect", broker.address, *flags, "ask", "echo",
             "e", "echo", "5"], capture_output=True, text=True, timeout=LONG, check=False,
            env=environment(PYTHONPATH=str(SOURCE / "bindings/python"), **variables))

    own, servers = keys.client().values()
    assert run("--client-key", own, SHARDBUS_SERVER_KEY=servers).stdout == "5\n"
    refused, invalid = run(), run("--server-key", own, SHARDBUS_CLIENT_KEY=own)
    assert refused.returncode == 1 and "not_authorised: authentication failed" in refused.stderr
    assert invalid.returncode == 2 and "has a secret key" in invalid.stderr
