"""Frames that claim more than they hold, are cut short, or fill a batch."""

import contextlib
import itertools
import resource

import pytest
from keyed import Keys
from proxy import MORE, frame
from raw_peer import (
    ASK,
    ERROR,
    GREETED,
    GREETING,
    READY,
    REPLY,
    ask,
    closed_by_other,
    descriptors,
    resident,
    tcp,
    tell,
    zmtp,
)
from rig import (
    MIB,
    PORTS,
    SANITIZED,
    code,
    envelopes,
    fixture_rig,  # noqa: F401
    message,
    sized,
    wait_for_descriptors,
)

CLAIMS = [bytes.fromhex(text) for text in
          ("ddffffffff", "dfffffffff", "dbffffffff", "c67fffffff", "c9ffffffff01")]


def limit_address_space():
    if not SANITIZED:  # sanitizers reserve terabytes
        resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9))


def bombs(padding):
    """Yields a frame and its error for each claim, at each place where a node decodes."""
    for claim in CLAIMS:
        body = claim + bytes(padding)
        yield body, "malformed"
        yield bytes([0x96, ASK, 0, 1]) + body, "malformed"
        yield ask(1, "c", "add", body, "counter"), "decode_failed"
        yield ask(1, "", "where", body, "$node"), "decode_failed"


def next_envelope(connection):
    with connection.makefile("rb") as stream:
        flags = stream.read(1)[0]
        size = int.from_bytes(stream.read(8 if flags & 2 else 1), "big")
        (envelope,) = envelopes(stream.read(size))
    return envelope


def refuse_at_once(connections, cases):
    sent = list(zip(connections, cases))
    for connection, (body, _) in sent:
        connection.sendall(frame(body))
    for connection, (body, name) in sent:
        answer = next_envelope(connection)
        assert (answer[0], answer[3]) == (ERROR, code(name)), (body[:40], answer)


@pytest.mark.full
def test_h067_a_thousand_claims_of_four_billion_elements_allocate_nothing(rig):
    node = rig.node("a", preexec_fn=limit_address_space)
    connections = [rig.enter_context(zmtp(node.address)) for _ in range(1000)]
    refuse_at_once(connections, itertools.repeat((b"\xc1", "malformed")))  # pays for the buffers
    before = resident(node.process.pid)
    refuse_at_once(connections, itertools.cycle(bombs(0)))
    assert node.memory("VmHWM") - before < 20 * MIB
    assert rig.client(node).ask("counter", "c", "get") == 0


@pytest.mark.parametrize("count", sized(40, 1000))
def test_h067_claims_with_a_megabyte_behind_them_cost_only_their_bytes(rig, count):
    node = rig.node("a", preexec_fn=limit_address_space)
    connections = [rig.enter_context(zmtp(node.address)) for _ in range(count)]
    refuse_at_once(connections, itertools.repeat((b"\xc1", "malformed")))
    before, cases = resident(node.process.pid), itertools.cycle(bombs(1_000_000))
    for first in range(0, count, 4):  # libzmq buffers every frame that is on its way
        refuse_at_once(connections[first:first + 4], cases)
    assert node.memory("VmHWM") - before < (64 if SANITIZED else 20) * MIB
    assert rig.client(node).ask("counter", "c", "get") == 0


def test_a_batch_that_is_cut_at_any_byte_has_no_effect(rig):
    node = rig.node("a")
    client = rig.client(node)
    assert client.ask("counter", "c", "get") == 0
    before = descriptors(node.process.pid)
    batch = frame(tell("c", "add", b"\x81\xa6amount\x01", "counter") * 8)
    for size in range(len(batch) + 1):
        with zmtp(node.address) as connection:
            connection.sendall(batch[:size])
            if size == len(batch):
                connection.sendall(frame(ask(1)))
                assert next_envelope(connection)[0] == REPLY
    wait_for_descriptors(node, before)
    assert client.ask("counter", "c", "get") == 8


def test_batches_around_the_limit(rig):
    client = rig.client(rig.node("a", "--client-credit", "8192"))
    limit = client.greet(max_batch=1024)["limits"]["batch"]
    for count in (1, limit - 1, limit, limit + 1):
        client.send(b"".join(message("echo", "e", "x", correlation=n, flags=GREETED)
                             for n in range(count)))
        answers = [client.receive() for _ in range(count)]
        assert [one[2] for one in answers if one[0] == REPLY] == list(range(min(count, limit)))
        errors = [one[3] for one in answers if one[0] != REPLY]
        assert errors == [code("malformed")] * (count > limit)
        client.sync()


def test_an_endless_message_without_a_key_is_not_buffered(rig, tmp_path):
    keys = Keys(tmp_path)
    node = rig.node("a", *keys.options())
    before = node.memory("VmHWM")
    for port, mechanism in itertools.product(PORTS, (b"NULL\0", b"CURVE")):
        with tcp(node.fields[port]) as connection:
            with contextlib.suppress(ConnectionError):
                connection.sendall(GREETING.replace(b"NULL\0", mechanism) + READY)
                for _ in range(500):
                    connection.sendall(frame(bytes(60_000), MORE))
            closed_by_other(connection)
    assert node.memory("VmHWM") - before < 8 * MIB
    with keys.peer(node.address) as client:
        client.call(1)
