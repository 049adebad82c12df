"""store status, state, events and dead-letters, through a node and directly."""

import json
import signal

import pytest
import shardbus
from daemons import PATIENCE, Daemon, ctl, ctl_json
from waiting import wait_until


@shardbus.host("diary", shards=2, persistence="state")
class Diary:
    def __init__(self, ctx):
        self.ctx = ctx
        self.pages = {}

    def fill(self, count):
        self.pages = {str(page): "x" * 50 for page in range(count)}
        self.ctx.set_reminder("later", 3600, "fill", 1)

    def misaddress(self, count):
        for number in range(count):
            self.ctx.entity("counter", b"\xff").tell("subtract", number)

    def send_note(self, to):
        self.ctx.entity("diary", to).tell("note", "!")

    def note(self, text):
        self.pages["0"] += text

    def save(self):
        return self.pages

    def load(self, state):
        self.pages = state


@pytest.fixture(scope="module")
def node(url):
    with Daemon("--store", url, "--cluster=orders", "--builtin-persistence=events",
                "--builtin-snapshot-every=4") as daemon:
        with shardbus.Worker(daemon.ready().address, [Diary]):
            yield daemon.address


@pytest.fixture
def bus(node):
    with shardbus.connect(node) as client:
        yield client


@pytest.fixture
def read(node, url):
    def both_ways(*words):
        result = ctl_json(*words, node=node)
        assert result == ctl_json(*words, "--store", url, "--cluster=orders")
        return result

    return both_ways


def test_state_and_pages_of_events(bus, read, node):
    for amount in range(1, 7):
        bus.entity("counter", "c").ask("add", {"amount": amount})
    state = read("state", "counter", "c")
    assert (state["revision"], state["state_revision"], state["state"]) == (6, 4, 10)
    assert [one["event"] for one in state["events"]] == [{"add": 5}, {"add": 6}]
    for flags, revisions, following in [("--limit 2", [1, 2], 2), ("--after 6", [], None),
                                        ("--limit 2 --after 4", [5, 6], None),
                                        ("--limit 4 --all", [1, 2, 3, 4, 5, 6], None)]:
        page = read("events", "counter", "c", *flags.split())
        assert ([one["revision"] for one in page["events"]], page["next"]) == (revisions, following)
    text = ctl("events", "counter", "c", "--limit=2", node=node)
    assert '{"add":2}' in text.stdout and "--after 2" in text.stderr
    types = {one["type"]: one for one in ctl_json("store", "status", node=node)["types"]}
    assert (types["counter"]["entities"], types["counter"]["events"]) == (1, 6)


def test_reads_and_echo_store_nothing(bus, read, node):
    for kind, method in [("counter", "get"), ("kv", "get"), ("kv", "delete"), ("echo", "say")]:
        bus.entity(kind, "absent").ask(method)
        words = ("state", kind, "absent")
        state = ctl_json(*words, node=node) if kind == "echo" else read(*words)
        assert (state["stored"], state["revision"]) == (False, 0)


def test_a_mistyped_type_gives_a_warning(bus, node, url):
    bus.entity("counter", "absent").ask("get")
    for command in ("state", "events"):
        for source in (("--node", node), ("--store", url, "--cluster=orders")):
            done = ctl(command, "conuter", "c", *source)
            assert done.returncode == 0 and done.stdout.startswith(("nothing is stored", "none"))
            assert "no type 'conuter'" in done.stderr and "'counter'?" in done.stderr


def test_binary_ids_and_control_characters(bus, read, node):
    bus.entity("kv", b"\0\xff'").ask("set", [b"\0\1", "\x1b[2J\x9b"])
    words = ("state", "kv", "00ff27", "--hex")
    assert read(*words)["events"][0]["event"] == {"set": [{"$bin": "0001"}, "\x1b[2J\x9b"]}
    text = ctl(*words, node=node).stdout
    assert "[2J" in text and text.replace("\n", "").isprintable()


@pytest.mark.full
def test_a_state_of_several_frames(bus, read):
    bus.entity("diary", "long").ask("fill", 40_000, timeout=PATIENCE)
    state = read("state", "diary", "long")
    assert state["state"] == {str(page): "x" * 50 for page in range(40_000)}
    assert [(one["name"], one["payload"]) for one in state["reminders"]] == [("later", 1)]


def test_dead_letters_are_listed_and_removed(bus, read, node):
    bus.entity("diary", "sender").ask("misaddress", 3)
    wait_until(lambda: len(ctl_json("dead-letters", node=node)["dead_letters"]) == 3)
    page = read("dead-letters", "--limit=2")
    assert [(one["sender_id"], one["id"], one["error"], one["payload"])
            for one in page["dead_letters"]] == [
                ("sender", {"$bin": "ff"}, "no_such_method", number) for number in range(2)]
    assert ctl("dead-letters", node=node).stdout.count("no_such_method") >= 3
    assert ctl_json("dead-letters", f"--remove-through={page['next']}", node=node) == {"removed": 2}
    assert [one["payload"] for one in read("dead-letters")["dead_letters"]] == [2]


def test_a_dead_letter_is_redelivered_once(bus, read, node):
    def numbers():
        letters = ctl_json("dead-letters", node=node)["dead_letters"]
        return [one["number"] for one in letters if one["method"] == "note"]

    bus.entity("diary", "sender").ask("send_note", "blank")
    wait_until(numbers)
    (number,) = numbers()
    bus.entity("diary", "blank").ask("fill", 1)
    for _ in range(2):
        assert ctl("dead-letters", f"--redeliver={number}", node=node).returncode == 0
    assert read("state", "diary", "blank")["state"] == {"0": "x" * 50 + "!"}
    assert "no dead letter" in ctl("dead-letters", f"--redeliver={number + 1}", node=node).stderr


def test_mistakes(tmp_path):
    missing = f"--store=sqlite:{tmp_path}/missing"
    with Daemon() as daemon:
        address = daemon.ready().address
        for words in ["events counter", "events --all", "events counter c --count 1", "state kv",
                      "state kv f --hex", "dead-letters --remove-through=-1", "store",
                      f"dead-letters --remove-through 1 {missing}", "store status --cluster x",
                      "store status --store memory"]:
            assert ctl(*words.split(), node=address).returncode == 2, words
        done = ctl("store", "status", node=address)
        assert done.returncode == 1 and "has no store" in done.stderr
    assert ctl("store", "status", missing).returncode == 1
    assert not list(tmp_path.iterdir())


def test_an_outage_is_reported_and_a_node_stops_with_a_query_open(database):
    with Daemon("--store", database.new_database(), "--store-timeout=60s") as daemon:
        address = daemon.ready().address
        assert ctl_json("store", "status", node=address)["available"]
        database.pause()
        try:
            status = ctl_json("store", "status", "--timeout=1s", node=address)
            assert not status["available"] and status["last_error"] and status["types"] is None
            assert status["kind"] == "postgresql" and database.password not in json.dumps(status)
            assert ctl_json("ask", "echo", "e", "say", "1", node=address) == {"reply": 1}
            daemon.send(signal.SIGTERM)
            assert daemon.wait() == 0
        finally:
            database.resume()
