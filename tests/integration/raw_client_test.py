"""The raw client and worker against real brokers: one, or three that need not own anything."""

import pathlib
import subprocess
import sys

import msgpack
import pytest

from raw_peer import ASK, ERROR, GREETED, REPLY, RawPeer, ask, pack, wait_until

HERE = pathlib.Path(__file__).parent
UNKNOWN_OUTCOME = 2


def start(cluster, count):
    # Pings are so rare that they cannot be what finds a dead worker.
    cluster.flags += ["--ping-interval", "60s", "--builtin-types", "false"]
    return cluster.start(*(f"raw-{i}" for i in range(count)))


def worker(node, type_name):
    process = node.attach(sys.executable, HERE / "raw_client.py", "worker", node.address, type_name)
    assert process.first_line == "hosting"
    return process


@pytest.mark.parametrize("count", [1, pytest.param(3, marks=pytest.mark.full)])
def test_raw_client(cluster, count):
    nodes = cluster.start(*(f"raw-{i}" for i in range(count)))
    for node in nodes:
        done = subprocess.run([sys.executable, HERE / "raw_client.py", node.address,
                               nodes[0].address], capture_output=True, text=True, timeout=90,
                              check=False)
        assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.full
@pytest.mark.parametrize("count,asked", [(1, 0), (3, 2), (3, 0)])
def test_a_worker_killed_in_mid_message_ends_its_asks_and_another_takes_over(cluster, count, asked):
    def call(client, i, method="say"):
        client.send(ask(i, f"r{i % 20}", method, type_name="raw", flags=GREETED))
        return client.receive(REPLY, ERROR)

    nodes = start(cluster, count)
    first = worker(nodes[0], "raw")
    with RawPeer(nodes[asked].address) as client:
        client.greet()
        for i in range(20):
            answer = call(client, i)
            assert answer[:3] == [REPLY, 0, i], answer
            assert msgpack.unpackb(answer[3]) == [nodes[0].address, f"r{i}"]
        hour_ms = 3_600_000
        client.send(pack(ASK, GREETED, 99, "raw", b"r5", "hang", None, None, hour_ms))
        assert first.line() == "hanging"
        first.close()
        assert client.receive(REPLY, ERROR)[:4] == [ERROR, 0, 99, UNKNOWN_OUTCOME]
        elsewhere = nodes[1 % count]
        worker(elsewhere, "raw")
        for i in range(20):
            answer = wait_until(lambda i=i: (found := call(client, i))[0] == REPLY and found,
                                f"r{i} answers elsewhere")
            assert msgpack.unpackb(answer[3]) == [elsewhere.address, f"r{i}"]
