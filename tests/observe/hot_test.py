"""`shardbusctl hot` and `top` on real clusters."""

import collections
import fcntl
import json
import os
import pty
import random
import struct
import subprocess
import termios
import time

import pytest
import shardbus
from daemons import BIN, PATIENCE, ctl, ctl_json, environment
from observed import cluster, worker
from waiting import wait_until


@pytest.fixture
def nodes():
    with cluster(3) as started:
        yield started


@pytest.mark.full
def test_the_top_five_of_zipf_are_named_within_a_point(nodes):
    ranks = range(1, 10_001)
    keys = random.Random(1).choices([f"k{rank}" for rank in ranks],
                                    [rank ** -1.1 for rank in ranks], k=200_000)
    sent = collections.Counter()
    with shardbus.connect(nodes[0].address) as bus:
        began = time.monotonic()
        while time.monotonic() - began < 3 and sent.total() < len(keys):
            batch = keys[sent.total():sent.total() + 2000]
            for key in batch:
                bus.entity("echo", key).tell_wait("ping")
            bus.flush(PATIENCE)
            sent.update(batch)
        hot = ctl_json("hot", "--limit", "5", node=nodes[1].address)
        took = time.monotonic() - began
    assert {key["id"] for key in hot["keys"]} == {key for key, _ in sent.most_common(5)}
    error = max(abs(key["share"] - sent[key["id"]] / sent.total()) for key in hot["keys"])
    print(f"\nnote: Zipf 1.1, {sent.total()} messages: top five named after {took:.1f} s, "
          f"largest error {100 * error:.2f} points")
    assert error < 0.01
    where = ctl_json("where", "echo", "k1", node=nodes[0].address)
    assert (hot["keys"][0]["shard"], hot["keys"][0]["node"]) == (where["shard"], where["owner"])


def test_each_kind_of_key_gets_its_remedy(nodes):
    with worker(nodes[0], "slow"), shardbus.connect(nodes[0].address) as bus:
        bus.entity("slow", "rebuilt").ask("get_slowly")
        slow = []
        calls = [("read", "get")] * 8 + [("mixed", "get")] * 6 + [("mixed", "set")] * 2
        for _ in range(120):
            # However long the load takes, this key stays busy.
            slow = [future for future in slow if not future.done()]
            slow += [bus.entity("slow", "rebuilt").ask_future("get_slowly", timeout=PATIENCE)
                     for _ in range(100 - len(slow))]
            futures = [bus.entity("kv", key).ask_future(method, 1) for key, method in calls]
            futures += [bus.entity("counter", "written").ask_future("add") for _ in range(8)]
            for future in futures:
                future.result()
        for _ in range(20):  # after a burst, not every message is sampled
            bus.entity("kv", "cold").ask("get")
            keys = ctl_json("hot", node=nodes[0].address)["keys"]
            if any(key["id"] == "cold" for key in keys):
                break
        for future in slow:
            future.cancel()
    assert {key["id"]: key["remedy"] for key in keys} == {
        "read": "cache", "mixed": "replicate", "written": "split", "rebuilt": "single-flight",
        "cold": "none"}


@pytest.mark.full
def test_copies_and_neighbours_of_a_slow_key_get_their_own_advice():
    with cluster(1) as (node,), worker(node, "slow"), shardbus.connect(node.address) as bus:
        split = shardbus.CommutativeKey(bus.entity("counter", "likes"), 2)
        for _ in range(10):
            bus.entity("slow", "{same}slow").ask("get_slowly")
            for _ in range(30):
                split.write("add")
                bus.entity("slow", "{same}fast").ask("get_quickly")
        keys = ctl_json("hot", node=node.address)["keys"]
    assert [key["advice"][:13] for key in keys if key["type"] == "counter"] == ["Already split"] * 2
    assert [key["remedy"] for key in keys if key["id"] == "{same}fast"] == ["cache"]


@pytest.mark.full
def test_a_key_that_moved_is_listed_once_and_is_forgotten_when_idle(nodes):
    address = nodes[0].address
    where = ctl_json("where", "kv", "hot", node=address)
    target = "n1" if where["owner"] == "n0" else "n0"
    with shardbus.connect(address) as bus:
        for _ in range(30):
            bus.entity("kv", "hot").ask("get")
        ctl_json("move", f"kv:{where['shard']}", target, node=address)
        bus.entity("kv", "hot").ask("get")
    hot = ctl_json("hot", node=address)
    assert [(key["id"], key["node"]) for key in hot["keys"]] == [("hot", target)]
    assert hot["keys"][0]["share"] == pytest.approx(1)
    assert [shard["node"] for shard in hot["shards"]] == [target]
    wait_until(lambda: ctl_json("hot", node=address)["keys"] == [])
    assert ctl("hot", node=address).stdout.startswith("0 messages/s")


def test_ids_stay_text_in_the_terminal():
    with cluster(1) as (node,), shardbus.connect(node.address) as bus:
        def shows(wanted, *command):
            """Asks again each time, because a key is soon forgotten."""
            for key in ("\x1b[2J\nx", b"\xff\x9b", "\u009b", "a\u202eb"):
                bus.entity("echo", key).ask("get")
            text = ctl(*command, node=node.address).stdout
            if "--json" in command:
                return wanted in [key["id"] for key in json.loads(text)["keys"]]
            assert text.replace("\n", "").isprintable()
            return wanted in text

        wait_until(lambda: shows("\\x1b", "hot"))
        wait_until(lambda: shows("\\x1b", "top", "--count", "1"))
        wait_until(lambda: shows({"$bin": "ff9b"}, "--json", "hot"))


@pytest.mark.full
def test_ids_stay_text_in_the_log():
    with cluster(1) as (node,), worker(node, "a"), shardbus.connect(node.address) as bus:
        bus.entity("a", "x\n\x1b\u009b\u202e\u2028y").tell("fail")
        node.wait_for_log("entity.handler_failed")
        assert all(line.isprintable() for line in node.lines())


@pytest.mark.full
def test_top_redraws_a_terminal_within_its_height(nodes):
    with shardbus.connect(nodes[0].address) as bus:
        for index in range(100):
            bus.entity("echo", str(index)).ask("get")
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
    top = ["top", "--count", "2", "--interval", "10ms"]
    subprocess.run([BIN / "shardbusctl", "--node", nodes[0].address, *top], stdout=theirs,
                   env=environment(), check=True, timeout=PATIENCE)
    output = b""
    while output.count(b"\x1b[?7h") < 2:
        output += os.read(ours, 65536)
    frames = output.decode().split("\x1b[H")[1:]
    assert len(frames) == 2
    assert all("busiest node" in frame and 12 < frame.count("\n") < 24 for frame in frames)
    lines = ctl("--json", *top, node=nodes[0].address).stdout.splitlines()
    assert [len(json.loads(line)["nodes"]) for line in lines] == [3, 3]
