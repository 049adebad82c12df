"""Followers and pages of history on one node."""

import contextlib
import json
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import msgpack
import pytest
import shardbus
from archives import archive
from keyed import Keys, reload
from rooms import TIMEOUT, post, revisions, serving, texts
from waiting import wait_until


@pytest.fixture(name="node", scope="module")
def fixture_node(store):
    with serving(store) as node:
        yield node


def test_only_committed_events_are_followed_and_the_entity_stays_inactive(node):
    room = node.client.entity("room", "quiet")
    with room.follow() as follower:
        post(room, "a")
        assert texts(follower, 1) == ["a"]
        with pytest.raises(shardbus.Rejected):
            post(room, "b", "spam")
        post(room, "c")
        assert room.ask("$passivate", None, TIMEOUT)
        assert texts(follower, 1) == ["c"] and revisions(room, before="now") == [2, 1]
    assert not room.ask("$passivate", None, TIMEOUT)


@pytest.mark.parametrize("count, length", [(0, 0), (250, 0), (7, 100_000), (3, 900_000)])
def test_pages_cover_the_history_in_both_directions(node, count, length):
    room = node.client.entity("room", f"pages{count}")
    post(room, *range(count), length=length)
    for way, position, step in (("after", 0, 1), ("before", "now", -1)):
        read = []
        while page := room.history(**{way: position}, timeout=TIMEOUT):
            read += [int(one.event["text"].strip()) for one in page]
            position = page[-1].cursor
        assert read == list(range(count))[::step]


def test_an_event_that_fits_no_page_is_named_and_can_be_skipped(node):
    room = node.client.entity("room", "large")
    for length in (0, 2_000_000, 0):
        post(room, "a", length=length)
    assert (revisions(room), revisions(room, after=2)) == ([1], [3])
    with pytest.raises(shardbus.TooLarge, match="event 2 "):
        revisions(room, after=1)


def test_trimming_spares_a_follower_and_is_an_error_for_a_latecomer(node):
    room = node.client.entity("brief", "a")
    post(room, "a", "b")
    post(room, "c")
    for query in ({"after": 0}, {"after": 1}, {"before": 3}):
        with pytest.raises(shardbus.HistoryExpired):
            revisions(room, **query)
    with room.follow("oldest") as follower:
        assert texts(follower, 1) == ["c"]
        for _ in range(5):
            post(room, "d", "e")
            assert texts(follower, 2) == ["d", "e"]


@pytest.mark.parametrize("start", ["now", "oldest"])
def test_a_follower_can_join_a_busy_entity_that_trims(node, start):
    def write(room, done):
        while not done.is_set():
            post(room, "a", "b")

    for number in range(5):
        room, done = node.client.entity("brief", f"{start}{number}"), threading.Event()
        with ThreadPoolExecutor(4) as threads, contextlib.ExitStack() as stack:
            stack.callback(done.set)
            for _ in range(4):
                threads.submit(write, room, done)
            post(room)
            assert texts(stack.enter_context(room.follow(start)), 20) == ["a", "b"] * 10


@pytest.mark.parametrize("how", ["erase", "purge"])
def test_an_erasure_ends_the_followers(node, how):
    room = node.client.entity("room", how)
    post(room, "secret")
    with room.follow() as follower:
        assert texts(follower, 1) == ["secret"]
        if how == "erase":
            room.ask("close", None, TIMEOUT)
        else:
            node.admin("purge", {"type": "room", "id": how})
        with pytest.raises(shardbus.HistoryExpired):
            follower.next(TIMEOUT)
    assert revisions(room, before="now") == revisions(room, after="oldest") == []
    post(room, "new")
    assert revisions(room, after="oldest") == [3]


@pytest.mark.parametrize("name", [("room", "other"), ("brief", "own")])
def test_the_cursor_of_another_entity_is_refused(node, name):
    own, other = node.client.entity("room", "own"), node.client.entity(*name)
    for room in (own, other):
        post(room, 1)
    first, theirs = own.history()[0], other.history()[0]
    cursor = first.cursor.replace(str(first.time_ms), str(theirs.time_ms))  # as if in one commit
    for way in ("after", "before"):
        with pytest.raises(shardbus.HistoryChanged, match="belongs to another entity"):
            other.history(**{way: cursor})
    with pytest.raises(shardbus.HistoryChanged), other.follow(cursor) as follower:
        follower.next(TIMEOUT)


def test_a_cursor_that_was_cut_is_not_only_blamed_on_another_entity(node):
    room = node.client.entity("room", "cut")
    post(room, 1)
    with pytest.raises(shardbus.HistoryChanged, match="or is cut short"):
        room.history(after=room.history()[0].cursor[:-1])


def test_a_type_without_events_says_so(node):
    with pytest.raises(shardbus.InvalidArgument, match="counter stores no events"):
        revisions(node.client.entity("counter", "a"))
    with pytest.raises(shardbus.NoSuchType):
        node.client.entity("rooom", "a").follow().next(TIMEOUT)


@pytest.mark.parametrize("type_name", ["", "$node"])
def test_a_name_that_is_no_type_is_refused_as_such(node, type_name):
    done = node.ctl("events", type_name, "a", "--follow")
    assert done.returncode != 0
    assert f"'{type_name}' is no entity type, so it has no events" in done.stderr


def test_the_command_follows_past_an_event_that_it_cannot_decode(node):
    @shardbus.define("deep", shards=1)
    class Deep:
        state: int

        def __init__(self, ctx):
            self.ctx, self.state = ctx, 0

        def apply(self, event: list):
            self.state += 1

        def nest(self, levels: int):
            self.ctx.emit(json.loads("[" * levels + "]" * levels))

    with shardbus.Worker(node.address, [Deep]):
        for levels in (40, 1):
            node.client.entity("deep", "a").ask("nest", {"levels": levels}, TIMEOUT)
        done = node.ctl("events", "deep", "a", "--follow", "--after", "0", "--count", "2")
    assert [json.loads(line)["event"] for line in done.stdout.splitlines()] == [
        {"$raw": "91" * 39 + "90"}, []], done.stderr


def test_closed_followers_are_forgotten(node):
    with contextlib.ExitStack() as stack:
        followers = [stack.enter_context(node.client.entity("room", "shared").follow())
                     for _ in range(20)]

        def all_wait():
            for follower in followers:
                with pytest.raises(shardbus.Timeout):
                    follower.next(0.01)
            return node.counter("followers") == len(followers)

        wait_until(all_wait)
    wait_until(lambda: node.counter("followers") == 0)


def test_the_command_follows_and_resumes(node):
    def follow(*words):
        done = node.ctl("events", "room", *words, "--follow", "--count", "2")
        assert done.returncode == 0, done.stderr
        return list(map(json.loads, done.stdout.splitlines()))

    post(node.client.entity("room", "ctl"), *"abcd")
    first = follow("ctl")
    rest = follow("--hex", b"ctl".hex(), "--after", first[-1]["cursor"])
    assert [one["event"]["text"] for one in first + rest] == list("abcd")
    assert "history_changed" in node.ctl("events", "room", "ctl", "--follow", "--after=9").stderr
    for words in (["--after=now"], ["--count=1"], ["--follow", "--all"]):
        assert node.ctl("events", "room", "ctl", *words).returncode == 2


def test_the_command_warns_of_a_gap_in_the_stored_events(node):
    room = node.client.entity("brief", "listed")
    post(room, 1, 2, 3, 4)
    post(room, 5)
    for after, warns in ((2, True), (4, False)):
        done = node.ctl("events", "brief", "listed", "--after", str(after))
        assert done.returncode == 0 and ("revisions 3 to 4 were trimmed" in done.stderr) == warns


def test_the_command_warns_of_a_gap_between_listed_events():
    with serving("memory") as node:
        shardbus.Worker(node.address, [archive("behind", "room")]).start(TIMEOUT).stop()
        room = node.client.entity("room", "reused")
        post(room, 1, 2)
        room.ask("close", None, TIMEOUT)
        post(room, 4)
        assert "revisions 3 to 3 were" in node.ctl("events", "room", "reused").stderr


def test_the_command_warns_if_no_event_is_left_or_the_revision_is_unknown(node):
    post(node.client.entity("brief", "emptied"), 1, 2, 3, 4)
    warnings = [node.ctl("events", "brief", "emptied", "--after", after).stderr for after in "249"]
    assert "revisions 3 to 4 were trimmed" in warnings[0]
    assert "warning" not in warnings[1]
    assert "has revision 4, and not 9" in warnings[2]


def test_a_cursor_reveals_that_an_older_database_was_put_back(tmp_path):
    def post_once(folder):
        with serving(f"sqlite:{tmp_path}/{folder}/db") as node:
            room = node.client.entity("room", "a")
            post(room, "same")
            return room.history(before="now", timeout=TIMEOUT)[0].cursor

    (tmp_path / "live").mkdir()
    kept = post_once("live")
    shutil.copytree(tmp_path / "live", tmp_path / "copy")
    lost = post_once("live")
    with serving(f"sqlite:{tmp_path}/copy/db") as node:
        room = node.client.entity("room", "a")
        for _ in range(3):  # the cursor is ahead at first, and then names another event
            with pytest.raises(shardbus.HistoryChanged):
                room.follow(lost).next(TIMEOUT)
            post(room, "same")
        assert revisions(room, after=kept) == [2, 3, 4]


def test_events_need_a_right_of_their_own(tmp_path):
    keys = Keys(tmp_path)
    shop = keys.admit("shop", call={"*": ["*"]}, query=["*"], follow=["counter"])
    with (keys.daemon("--store=memory", "--builtin-persistence=events") as node,
          shardbus.connect(node.ready().address, timeout=TIMEOUT, **keys.client(shop)) as bus):
        counter = bus.entity("counter", "a")
        counter.ask("add", {"amount": 1}, TIMEOUT)
        follower = counter.follow()
        assert follower.next(TIMEOUT).revision == 1
        with pytest.raises(shardbus.Timeout):
            follower.next(0.01)
        wait_until(lambda: keys.counted(node, "followers") == 1)
        keys.change("shop", call={"*": ["*"]}, query=["*"], follow=["kv"])
        reload(node)
        counter.ask("add", {"amount": 1}, TIMEOUT)
        request = ["counter", "$history", msgpack.packb(None), None]
        for read in (lambda: follower.next(TIMEOUT), counter.history,
                     lambda: counter.ask("$events", request)):
            with pytest.raises(shardbus.NotAuthorised, match="add it to `follow`"):
                read()
        with pytest.raises(shardbus.InvalidArgument):
            counter.ask("$watch", request)
        keys.change("shop", call={}, follow=["counter"])
        reload(node)
        for method in ("$follow", "$history", "add"):
            with pytest.raises(shardbus.NotAuthorised, match="may not call"):
                counter.ask(method)
