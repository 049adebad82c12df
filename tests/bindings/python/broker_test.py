"""The client side against a real broker: JSON forms, odd messages and a stopped node."""

import json
import signal
import sys

import pytest
import shardbus
import shardbus.__main__
from daemons import PATIENCE, Daemon, ctl
from raw_peer import RawPeer, pack, wait_until
from shardbus import wire
from shardbus.session import final_flush
from shardbus.session.session import Session

FORMS = [
    None, True, 0, -2**63, 2**64 - 1, 2.0, -0.0, 1e300, "", "\u00e4\U0001f600\n", [], {},
    {"$bin": ""}, {"$bin": "00ff"}, {"$str": "61ff"}, {"$str": "eda080"},
    {"$float": "nan"}, {"$float": "inf"}, {"$float": "-inf"},
    *({"$ext": [code, "ab" * size]} for code in (-128, -1, 0, 127) for size in (0, 1, 3, 16, 300)),
    {"$map": [[1, "a"], [{"$bin": "ff"}, None], [[1, 2], 3], [{"k": 1}, 4], [None, 5]]},
    {"$map": [["twice", 1], ["twice", 2]]}, {"$map": [[1, "a"], [1.0, "b"], [True, "c"]]},
    {"$map": [["$bin", "00"]]}, {"$map": [[{"$str": "ff"}, 1]]},
    {"$bin": "00", "more": 1}, {"$other": 1}, {"z": {"$bin": "01"}, "a": [{"$float": "nan"}]},
]


@pytest.fixture(name="node", scope="module")
def fixture_node():
    with Daemon() as node:
        yield node.ready()


@pytest.fixture(name="shell")
def fixture_shell(node, monkeypatch, capsys):
    def shell(*words):
        monkeypatch.setattr(sys, "argv", ["shardbus", "--connect", node.address, *words])
        return shardbus.__main__.main(), *capsys.readouterr()

    return shell


def test_each_program_prints_what_the_other_has_read(node, shell):
    text = json.dumps(FORMS)
    assert shell("tell", "kv", "from-python", "set", text)[0] == 0
    assert ctl("ask", "kv", "from-ctl", "set", text, node=node.address).returncode == 0
    for key in ("from-python", "from-ctl"):
        printed = ctl("--json", "ask", "kv", key, "get", node=node.address).stdout
        assert json.dumps(json.loads(printed)["reply"]) == text
        assert shell("ask", "kv", key, "get")[:2] == (0, text + "\n")


@pytest.mark.parametrize("text", [
    "tea", "{", str(2**64), '"\\ud800"', '{"$bin": "0"}', '{"$bin": "00 11 "}', '{"$str": 1}',
    '{"$ext": [128, ""]}', '{"$ext": [true, ""]}', '{"$float": 1}', '{"$map": [[1]]}'])
def test_both_programs_refuse_the_same_json(node, shell, text):
    assert ctl("ask", "echo", "e", "say", text, node=node.address).returncode == 2
    code, printed, error = shell("ask", "echo", "e", "say", text)
    assert (code, printed) == (2, "") and error.startswith("error: JSON: ")


@shardbus.host("tally")
class Tally:
    def __init__(self, ctx):
        self.total = 0

    def add(self, amount=0):
        self.total += amount
        return self.total


def raw_tell(entity=b"\xa1t", method=b"\xa3add", headers=b"\xc0", payload=b"\x00"):
    return (b"\x9c\x01\x00\xc0\xa5tally" + entity + method + b"\xc0\xc0\x00\x00" + headers
            + b"\xc4" + bytes([len(payload)]) + payload)


ODD_TELLS = {
    "op": raw_tell(headers=b"\x81\xa2op\xa2\xff\xfe"),
    "header name": raw_tell(headers=b"\x81\xa1\xff\x01"),
    "nested header": raw_tell(headers=b"\x81\xa1x\x91\xa1\xff"),
    "chain": raw_tell(headers=b"\x81\xa6$chain\x91\x93\xa1\xff\xa1\xff\x01"),
    "array as a key": raw_tell(headers=b"\x81\xa1x\x81\x91\x01\x02"),
    "array as a header name": raw_tell(headers=b"\x81\x91\x01\x02"),
    "reserved extension": raw_tell(headers=b"\x81\xa1x\xd4\x80\x00"),
    "bad timestamp": raw_tell(headers=b"\x81\xa1x\xd4\xff\x00"),
    "id": raw_tell(entity=b"\xa1\xff"),
    "method": raw_tell(method=b"\xa1\xff"),
    "payload": raw_tell(payload=b"\xa1\xff"),
}


@pytest.mark.parametrize("lifecycle", [True, False])
def test_an_odd_tell_affects_no_other_message_at_a_worker(lifecycle, monkeypatch):
    if not lifecycle:  # as with a node of version 0.1.0
        hello = Session._hello
        monkeypatch.setattr(Session, "_hello", lambda self: hello(self).replace(
            wire.LIFECYCLE.encode(), b"x" * len(wire.LIFECYCLE)))
    with Daemon() as node, shardbus.Worker(node.ready().address, [Tally]) as worker:
        assert worker.link.session.welcome.lifecycle == lifecycle
        assert ctl("wait", "--type", "tally", node=node.address).returncode == 0
        tally = worker.entity("tally", "t")
        with RawPeer(node.address) as peer:
            for before, (what, odd) in enumerate(ODD_TELLS.items()):
                # The node itself refuses a frame with such a method, so that gets its own.
                frames = [odd, b""] if what == "method" else [odd]
                frames[-1] += raw_tell(payload=b"\x01") * 10
                for frame in frames:
                    peer.send(frame)
                total = 10 * (before + 1)
                wait_until(lambda total=total: tally.ask("add", timeout=PATIENCE) == total, what)


def test_a_message_with_an_odd_header_can_be_returned_to_the_node():
    (envelope,) = wire.read_frame(ODD_TELLS["op"])
    assert b"\x81\xa2op\xa2\xff\xfe" in wire.again(envelope.value)


def test_an_unreadable_header_does_not_hide_the_rest_of_its_frame():
    frame = ODD_TELLS["array as a key"] + ODD_TELLS["bad timestamp"] + pack(15, 0, None)
    assert [(one.kind, one.size) for one in wire.read_frame(frame)] == [
        (1, len(ODD_TELLS["array as a key"])), (1, len(ODD_TELLS["bad timestamp"])), (15, 4)]


@pytest.mark.parametrize("route", ["any", "owners"])
def test_flushed_tells_are_at_the_node_and_later_ones_are_reported(route, monkeypatch, caplog):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.05)
    with Daemon() as node, shardbus.connect(node.ready().address, route=route) as bus:
        counter = bus.entity("counter", "c")
        for _ in range(10_000):
            counter.tell_wait("add", {"amount": 1})
        bus.flush(PATIENCE)
        with shardbus.connect(node.address) as other:
            assert other.entity("counter", "c").ask("get", timeout=PATIENCE) == 10_000
        node.send(signal.SIGTERM)
        assert node.wait() == 0
        for _ in range(3):
            counter.tell("add", {"amount": 1})
    assert caplog.messages[-1].startswith("the client stopped with 3 tells undelivered")
