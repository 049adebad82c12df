"""Host names and IPv6. Lookups are mocked, and every endpoint is a socket of this test."""

import collections
import contextlib
import ipaddress
import socket
import threading

import pytest
import shardbus
import zmq
from fake_broker import HELLO, NODE, TELL, WELCOME, FakeBroker, pack
from raw_peer import wait_until
from shardbus.session import addresses, dialer, resolver, session

TABLE, FENCE, FENCE_OK = 31, 32, 33


@shardbus.host("probe")
class Probe:
    def __init__(self, ctx):
        pass

    def get(self):
        return "here"


class Dns:
    """Maps a name to a list of addresses or an exception. Names in `stalled` do not answer."""

    def __init__(self):
        self.names, self.stalled = {}, set()
        self.lookups = collections.Counter()
        self.resume = threading.Event()
        self.dialled = []

    def getaddrinfo(self, host, _port, *_, **__):
        self.lookups[host] += 1
        if host in self.stalled:
            self.resume.wait()
        records = self.names.get(host, socket.gaierror(socket.EAI_NONAME, "unknown name"))
        if isinstance(records, Exception):
            raise records
        return [(socket.AF_INET6, socket.SOCK_STREAM, 6, "", (*where, 0, 0)) if ":" in where[0]
                else (socket.AF_INET, socket.SOCK_STREAM, 6, "", where)
                for where in map(addresses.split, records)]


@pytest.fixture(name="dns", autouse=True)
def fixture_dns(monkeypatch):
    dns, connect, refused = Dns(), zmq.Socket.connect, []

    def connect_to_loopback(self, endpoint):
        if endpoint.startswith("tcp://"):
            host = addresses.split(endpoint)[0]
            if not (addresses.is_literal(host) and ipaddress.ip_address(host).is_loopback):
                refused.append(endpoint)
                raise zmq.ZMQError(zmq.EINVAL)
            dns.dialled.append(endpoint)
        return connect(self, endpoint)

    monkeypatch.setattr(socket, "getaddrinfo", dns.getaddrinfo)
    monkeypatch.setattr(zmq.Socket, "connect", connect_to_loopback)
    monkeypatch.setattr(resolver, "FRESH_SECONDS", 0.05)
    yield dns
    dns.resume.set()
    assert not refused, "libzmq must get only literal addresses"


@pytest.fixture(name="broker")
def fixture_broker():
    with FakeBroker() as broker:
        yield broker


@contextlib.contextmanager
def dead(silent=False):
    """An address that refuses connections, or accepts them and says nothing."""
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        if silent:
            held.listen()
        yield f"tcp://127.0.0.1:{held.getsockname()[1]}"


def works(address, **options):
    with shardbus.connect(address, timeout=30, **options) as bus:
        return bus.entity("echo", "e").ask("say", 1, timeout=30) == 1


def test_every_record_is_tried_by_clients_and_workers(dns, broker):
    with dead() as first, dead() as second:
        dns.names["bus.invalid"] = [first, second, broker.address]
        assert works("bus.invalid:7400")
        assert dns.dialled == [first, second, broker.address]
        with shardbus.Worker("bus.invalid:7400", [Probe]) as worker:
            assert worker.entity("probe", "p").ask("get") == "here"


@pytest.mark.parametrize("host", ["127.0.0.1", "bus.invalid"])
@pytest.mark.parametrize("source, seen", [("127.0.0.2:0", "127.0.0.2"), ("lo:*", "127.0.0.1")])
def test_an_address_may_name_the_source_of_the_connection(dns, broker, host, source, seen):
    dns.names["bus.invalid"] = [broker.address]
    assert works(f"tcp://{source};{host}:{broker.port}")
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(30)
        port = server.getsockname()[1]
        dns.names["bus.invalid"] = [f"tcp://127.0.0.1:{port}"]
        with shardbus.Client(f"tcp://{source};{host}:{port}"):
            connection, (peer, _) = server.accept()
            connection.close()
    assert peer == seen


def test_a_silent_record_does_not_use_up_the_handshake_timeout(dns, broker, monkeypatch):
    monkeypatch.setattr(session, "HELLO_PATIENCE", 3600)
    monkeypatch.setattr(session, "HELLO_INTERVAL", 0.1)
    monkeypatch.setattr(dialer, "RECORD_PATIENCE", 0.1)
    with dead(silent=True) as silent:
        dns.names["bus.invalid"] = [silent, broker.address]
        assert works("bus.invalid:7400")


def test_a_record_that_rejects_does_not_speak_for_the_others(dns, broker):
    with FakeBroker(reject={"code": shardbus.ClusterMismatch.code}) as other, dead() as nobody:
        dns.names["bus.invalid"] = [other.address, broker.address]
        assert works("bus.invalid:7400")
        dns.names["bus.invalid"] = [other.address, nobody]
        with pytest.raises(shardbus.ClusterMismatch):
            shardbus.connect("bus.invalid:7400", timeout=30)
        assert other.seen[HELLO] < 10


def test_unknown_and_stalled_names_do_not_hide_a_live_address(dns, broker):
    dns.stalled = {f"stalled{number}.invalid" for number in range(20)}
    names = ["a.invalid", *dns.stalled, "b.invalid"]
    assert works([*(f"{name}:7400" for name in names), broker.address])
    assert {dns.lookups[name] for name in dns.stalled} == {1}


def test_a_slow_lookup_is_used_when_it_finishes(dns, broker, monkeypatch):
    monkeypatch.setattr(resolver, "LOOKUP_PATIENCE", 0)
    dns.names["bus.invalid"], dns.stalled = [broker.address], {"bus.invalid"}
    with shardbus.Client("bus.invalid:7400") as bus:
        with pytest.raises(shardbus.Expired):  # deadlines run meanwhile
            bus.entity("echo", "e").ask("say", timeout=0.05)
        dns.resume.set()
        assert bus.entity("echo", "e").ask("say", 1, timeout=30) == 1


def test_the_error_says_why_a_name_gave_no_address(dns):
    dns.stalled = {"slow.invalid"}
    with shardbus.Client("none.invalid:1, slow.invalid:1") as bus:
        wait_until(lambda: dns.lookups["none.invalid"] > 1, "the first lookup has failed")
        with pytest.raises(shardbus.Unreachable, match="unknown name.*has not finished"):
            bus.link.wait_welcome(0)
    assert not bus.link.runs(), "closing does not wait for a lookup"


@pytest.mark.parametrize("role", ["client", "worker"])
def test_a_reconnect_resolves_again(dns, broker, role):
    with FakeBroker() as old:
        dns.names["bus.invalid"] = [old.address]
        with (shardbus.connect("bus.invalid:1") if role == "client"
              else shardbus.Worker("bus.invalid:1", [Probe])):
            dns.names["bus.invalid"] = [broker.address]
            old.vanish()
            broker.wait_until(lambda: broker.welcomed == 1, 30)


@pytest.mark.parametrize("outage", ["stalls", "fails"])
def test_the_last_records_outlast_a_resolver_outage(dns, broker, outage):
    dns.names["bus.invalid"] = [broker.address]
    with shardbus.connect("bus.invalid:1"):
        dns.names["bus.invalid"] = socket.gaierror(socket.EAI_AGAIN, "try again")
        dns.stalled = {"bus.invalid"} if outage == "stalls" else set()
        broker.say_goodbye()
        broker.wait_until(lambda: broker.welcomed == 2, 30)
        assert dns.lookups["bus.invalid"] >= 2


def test_ipv6_literals_and_names(dns):
    with FakeBroker(host="[::1]") as broker, dead() as ipv4:
        assert works(f"[::1]:{broker.port}") and not dns.lookups
        dns.names["both.invalid"] = [broker.address, ipv4]
        with shardbus.Worker("both.invalid:1", [Probe]) as worker:
            assert worker.entity("probe", "p").ask("get") == "here"


class Owner(FakeBroker):
    """A second node, with a key of its own."""

    KEY = 77

    def _send(self, peer, envelope, empty=False):
        if envelope[0] == WELCOME:
            envelope[3]["node"] = ["node-b", 1, self.KEY, "", "", ""]
        super()._send(peer, envelope, empty)


class Home(FakeBroker):
    """Says that the node at `front` owns the only shard of `echo`, and answers fences for it."""

    def __init__(self, front):
        super().__init__()
        nodes = [NODE, ["node-b", 1, Owner.KEY, front, "", ""]]
        self._table = [TABLE, 0, None, nodes, [1, NODE[2], 1], [NODE[2], Owner.KEY],
                       [["echo", 1, [[1, 1, 0, 1]]]]]

    def _greet(self, peer, hello, empty):
        super()._greet(peer, hello, empty)
        self._router.send_multipart([peer, pack(self._table)])

    def _take(self, peer, envelope, size, empty):
        if envelope[0] == FENCE:
            self._send(peer, [FENCE_OK, 0, None, *envelope[3:9]])
        else:
            super()._take(peer, envelope, size, empty)


def goes_direct(bus, owner):
    bus.entity("echo", "e").tell("say")
    bus.flush(30)
    return owner.seen[TELL]


@pytest.mark.parametrize("advertised", ["name", "literal"])
def test_an_advertised_address_may_be_a_name_or_ipv6(dns, advertised):
    with Owner(host="[::1]") as owner, dead() as nobody:
        dns.names["b.invalid"] = [nobody, owner.address]
        with Home("tcp://b.invalid:1" if advertised == "name" else owner.address) as home:
            with shardbus.connect(home.address, route="owners") as bus:
                wait_until(lambda: goes_direct(bus, owner), "the owner gets the tells")


@pytest.mark.parametrize("front", ["tcp://stalled.invalid:1", "tcp://unknown.invalid:1", "junk"])
def test_an_owner_without_a_usable_address_is_reached_through_another_node(dns, front):
    dns.stalled = {"stalled.invalid"}
    with Home(front) as home, shardbus.connect(home.address, route="owners") as bus:
        for number in range(20):
            assert bus.entity("echo", "e").ask("say", number, timeout=30) == number
        assert home.welcomed == 1
