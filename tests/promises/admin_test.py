"""PROTOCOL.md section 11: replies have the keys that its tables name."""

import re

import msgpack
import pytest
from caller import PROTOCOL, error
from daemons import Daemon, free_port

SECTION = PROTOCOL.partition("\n## 11. Administration\n")[2].partition("\n## 12.")[0]
RESULTS = dict(re.findall(r"^\| `(\w+)` \| .* \| (.*) \|$", SECTION, re.M))
ENTITY = {"type": "counter", "id": b"c"}
# Payloads of the methods whose reply is a map, or an array of maps.
QUERIES = {"status": None, "members": None, "shards": {"type": "counter"}, "where": ENTITY,
           "order": {"order": "resume"}, "plan": None, "moves": None, "history": {"limit": 1},
           "owners": {"type": None}, "entities": {"type": "counter"}, "stats": None,
           "store_status": None, "store_types": None, "store_state": ENTITY, "store_events": ENTITY}


@pytest.fixture(name="stored", scope="module")
def fixture_stored(tmp_path_factory):
    url = f"sqlite:{tmp_path_factory.mktemp('store')}/data.db"
    with Daemon("--name", "a", "--store", url, "--builtin-persistence", "events") as node:
        yield node.ready()


@pytest.fixture(name="peer")
def fixture_peer(stored, connect):
    peer = connect(stored)
    assert peer.ask("counter", "c", "add", {"amount": 1}) > 0
    return peer


def query(peer, method, value=None):
    reply = peer.admin(method, value)
    if not method.startswith("store_"):
        return reply
    assert set(reply) == {"transfer", "size", "data"} and reply["size"] == len(reply["data"])
    return msgpack.unpackb(reply["data"])


def documented_keys(text):
    """The keys of the outermost map: explanations and nested maps are left out."""
    text = re.sub(r"\([^()]*\)", "", text).partition(": ")[2]
    text = re.split(r": array of|;|\. ", text)[0]
    return set(re.findall(r"`(\w+)`", text))


@pytest.mark.parametrize("method", QUERIES)
def test_a_reply_has_the_documented_keys(peer, method):
    reply = query(peer, method, QUERIES[method])
    assert set(reply[0] if isinstance(reply, list) else reply) == documented_keys(RESULTS[method])


def test_the_remaining_methods(peer):
    assert set(RESULTS) - set(QUERIES) == {"down", "load", "events", "move_faults", "deduplicates",
                                           "store_dead_letters", "store_remove_dead_letters",
                                           "repartition", "partitions", "purge"}
    assert peer.admin("purge", {"type": "counter"}) == error("invalid_argument")
    assert peer.admin("down", {"node": "nobody"}) == error("no_such_node")
    shard = peer.admin("where", ENTITY)["shard"]
    assert [row[:3] for row in peer.admin("load", {"type": "counter"})] == [["counter", shard, 1]]
    planned = peer.admin("repartition", {"order": "isolate", "dry_run": True, **ENTITY})
    assert set(planned) == documented_keys(RESULTS["repartition"])
    assert set(peer.admin("partitions", {})) == documented_keys(RESULTS["partitions"])
    assert peer.admin("move_faults", {"after": 0}) == []
    assert peer.admin("deduplicates", {"since_ms": 1000}) is True
    assert query(peer, "store_dead_letters", {"after": 0}) == []
    assert query(peer, "store_remove_dead_letters", {"to": 5}) == 0
    assert peer.admin("unknown") == error("no_such_method")
    assert set(peer.admin("where", {"type": "nobody", "id": b""})) == {"type", "hash", "tag", "why"}
    assert peer.admin("entities", {"type": "nobody"}) == error("no_such_type")


@pytest.mark.parametrize("method", ["history", "entities", "store_events"])
def test_a_limit_is_1_to_1000(peer, method):
    refused = [peer.admin(method, {**ENTITY, "limit": limit}) == error("invalid_argument")
               for limit in (0, 1, 1000, 1001)]
    assert refused == [True, False, False, True]


def test_events_are_paged_and_the_last_8192_are_kept(node, connect):
    def after(page):
        return peer.admin("events", {"topic": "entities", "stream": page["stream"],
                                     "after": page["next"]})

    peer = connect(node)
    page = start = peer.admin("events", {"topic": "entities"})
    assert set(page) == {"node", "stream", "next", "missed", "more", "events"}
    assert page["events"] == []
    peer.ask("counter", "first", "get")
    (event,) = after(start)["events"]
    assert event == {"kind": "entity.activated", "time_ms": event["time_ms"], "node": "a",
                     "type": "counter", "id": b"first", "reason": ""}
    for first in range(0, 9000, 500):
        peer.send(b"".join(msgpack.packb([1, 0, None, "counter", f"{{t}}{number}", "get"])
                           for number in range(first, first + 500)))
        peer.ask("counter", "{t}0", "get")
    pages = [page := after(start)]
    while page["more"]:
        pages.append(page := after(page))
    assert [len(page["events"]) for page in pages] == [1000] * 8 + [192]
    assert [page["missed"] for page in pages] == [True] + [False] * 8
    assert after({**page, "stream": page["stream"] + 1})["missed"]


def test_a_node_without_a_store_says_so(node, connect):
    assert connect(node).admin("store_status") == error("config_mismatch")


def test_a_node_outside_a_cluster_answers_all_but_seven_methods(connect, tmp_path):
    address, absent = (f"tcp://127.0.0.1:{free_port()}" for _ in range(2))
    with Daemon("--seeds", absent, "--store", f"sqlite:{tmp_path}/data.db", listen=address) as lone:
        lone.fields["listen"] = address
        peer = connect(lone)
        assert peer.admin("status")["ready"] is False
        assert query(peer, "store_status")["kind"] == "sqlite"
        for method in ("down", "order", "plan", "moves", "history", "repartition", "partitions"):
            assert peer.admin(method, {}) == error("not_ready")
