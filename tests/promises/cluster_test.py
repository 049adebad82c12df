"""PROTOCOL.md sections 1, 6.2, 6.3, 8, 9 and 12.3 on the sockets of two nodes."""

import pytest
import zmq
from caller import DIGEST, FENCE, FENCE_OK, MOVED, TABLE, code, envelopes, error, message
from cluster import PATIENT, Cluster
from daemons import ctl
from ports import free_address
from raw_peer import ERROR, GREETED, HERE, REPLY, WHO, RawPeer, pack, wait_until


@pytest.fixture(name="pair", scope="module")
def fixture_pair():
    with Cluster(*PATIENT) as cluster:
        a = cluster.add("a", "--ping-interval", "30s", "--zone", "east", "--roles", "gpu",
                        listen=free_address())
        b = cluster.add("b")
        cluster.wait()
        for command in (["rebalance", "--suspend"], ["move", "counter:76", "b"],
                        ["move", "counter:140", "a"]):
            done = a.ctl("--timeout", "30s", *command)
            assert done.returncode == 0, done.stderr
        yield a.daemon, b.daemon


def route(peer, shard, owner):
    """Reads tables until one gives the counter shard to `owner`. Returns key and generation."""
    while True:
        nodes, _, keys, types = peer.receive(TABLE)[3:7]
        names = {info[2]: info[0] for info in nodes}
        (entries,) = (rows for name, _, rows in types if name == "counter")
        index, term, claimant, counter = entries[shard]
        if names[keys[index]] == owner:
            return keys[index], [term, keys[claimant], counter]


def test_a_node_uses_three_consecutive_ports(pair):
    ports = [int(pair[0].fields[key].rpartition(":")[2]) for key in ("listen", "peer", "gossip")]
    assert ports == [ports[0], ports[0] + 1, ports[0] + 2]


def test_here_names_the_side(pair, connect):
    peer = connect(pair[0])
    members = peer.admin("members")
    side = [sorted(one["key"] for one in members), True, min(one["incarnation"] for one in members)]

    def here():
        peer.send(pack(WHO, 0, None))
        return peer.receive(HERE)[3]

    wait_until(lambda: here()["side"] == side, f"the side is {side}")
    assert set(here()) == {"node", "cluster", "cluster_id", "side"}


def test_a_digest_has_the_elements_of_its_table(pair, connect):
    status = connect(pair[0]).admin("status")
    with RawPeer(status["gossip"], zmq.SUB, SUBSCRIBE=b"") as listener:
        digests = []
        while not digests or digests[-1][9][1] is None:  # until one has the member list
            (frame,) = listener.next_parts()
            digests += [one for one in envelopes(frame) if one[0] == DIGEST]
    digest = digests[-1]
    assert digest[3:6] == [status["cluster"], status["cluster_id"], [
        status[key] for key in ("node", "incarnation", "key", "listen", "peer", "gossip")]]
    assert digest[7][:2] == [status["term"], status["key"]]
    _, members, _, counted, evidence, leavers = digest[9]
    assert sorted((info[0], state) for info, state, _ in members) == [("a", 1), ("b", 1)]
    assert (counted, evidence, leavers, digest[11], digest[16]) == (True, False, [], [], False)
    assert {hosted[0] for hosted in digest[12]} == {"counter", "kv", "echo"}
    assert digest[17][:4] == ["east", ["gpu"], 1, status["version"]]
    assert sorted(digest[17][4]) == ["close", "durable", "enqueue", "healing", "lifecycle", "load",
                                     "partitions", "quiescence", "servers", "values"]


def test_a_message_for_another_owner_is_forwarded_and_reported(pair, connect):
    peer = connect(pair[0])
    peer.greet(table=True)
    key, generation = route(peer, 76, "b")
    peer.send(message("counter", "cart-42", "get", flags=GREETED, generation=generation))
    got = {one[0]: one for one in (peer.receive(MOVED, REPLY, ERROR) for _ in range(2))}
    assert got[MOVED][3:8] == ["counter", 76, key, generation, pair[1].address]
    assert got[REPLY][3] == b"\0"


def test_a_fence_comes_out_at_the_owner(pair, connect):
    peer = connect(pair[0])
    peer.greet(table=True, sender=77)
    key, generation = route(peer, 76, "b")
    peer.send(pack(FENCE, 0, None, "counter", 76, 5, 77, generation, key, None))
    assert peer.receive(FENCE_OK)[3:] == ["counter", 76, 5, 77, generation, key]


def test_a_fence_needs_a_sender(pair, connect):
    peer = connect(pair[0])
    peer.greet(table=True, sender=0)
    key, generation = route(peer, 76, "b")
    peer.send(pack(FENCE, 0, None, "counter", 76, 5, 77, generation, key, None))
    assert peer.receive(FENCE_OK, ERROR)[:4] == [ERROR, 0, None, code("malformed")]


def test_a_move_raises_the_generation_and_the_old_one_is_refused(pair, connect):
    peer = connect(pair[0])
    peer.greet(table=True)
    generations = [route(peer, 140, "a")[1]]
    for owner in "ba":
        assert ctl("move", "counter:140", owner, node=pair[0].address).returncode == 0
        generations.append(route(peer, 140, owner)[1])
    assert generations[0] < generations[1] < generations[2]
    assert [peer.ask("counter", "a", "get", flags=GREETED, generation=generations[index])
            for index in (2, 0)] == [0, error("stale_owner")]


def test_the_id_of_an_administrative_ask_names_the_node(pair, connect):
    peer = connect(pair[1])
    assert [peer.admin("status", node=name)["node"] for name in ("", "a", "b")] == ["b", "a", "b"]
    assert peer.admin("status", node="c") == error("no_such_node")
    assert peer.admin("plan") == peer.admin("order", {"order": "resume"}) == error("not_ready")
