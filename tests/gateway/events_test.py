"""An entity's events as pages of JSON and as a stream."""

import itertools
import signal

import pytest
import shardbus
from ports import free_address
from served import EVENTS, ONE, Served, bearer, digest, refusal

HISTORY = "counter/a/$events"


def sourced(*flags, store="memory", **options):
    return Served("--store", store, "--builtin-persistence=events", *flags, store=None, **options)


def add(node, count, headers=None):
    assert {node.post("counter/a/add", ONE, headers).status for _ in range(count)} == {200}


@pytest.fixture(name="node", scope="module")
def fixture_node():
    with sourced() as node:
        add(node, 5)
        yield node


def test_pages_go_backwards_until_one_is_empty(node):
    pages, position = [], "now"
    while position:
        page = node.get(f"{HISTORY}?before={position}&limit=2").json
        pages.append([one["revision"] for one in page["events"]])
        position = page["next"]
    assert pages == [[5, 4], [3, 2], [1], []]


def test_a_stream_resumes_from_its_last_id(node):
    cursors = [one["cursor"] for one in node.get(HISTORY).json["events"]]
    with node.watch(f"{HISTORY}?after=0", {"Last-Event-ID": cursors[2]}) as stream:
        assert [one["cursor"] for one in itertools.islice(stream, 2)] == cursors[3:]
    with node.open("GET", f"/v1/{HISTORY}?after=now", None, EVENTS) as response:
        assert next(line for line in response if line.startswith(b"id:")).split() == [
            b"id:", cursors[-1].encode()]


@pytest.mark.parametrize("headers", [{}, EVENTS])
def test_a_bad_request_names_its_fault(node, headers):
    for query in ("after=-1", "after=", "after=%ff", "after=1&after=2", "after=1&before=2",
                  "limit=0", "limit=1001", "limit=99999999999", "limit=5x", "since=1"):
        assert refusal(node.get(f"{HISTORY}?{query}", headers)) == (400, "invalid_argument"), query
    for position in ("6", "3-1-1"):
        assert refusal(node.get(f"{HISTORY}?after={position}", headers)) == (409, "history_changed")
    assert node.post(HISTORY, None, headers).status == 405


def test_openapi_has_the_events_of_a_type_without_a_description():
    with Served("--builtin-topic=true", "--store", "memory", store=None) as node:
        paths = node.get("$openapi").json["paths"]
    assert [path for path in paths if "$events" in path] == ["/v1/topic/{id}/$events"]


def test_openapi_leaves_out_the_methods_of_a_subscription(node):
    @shardbus.define("tally")
    class Tally:
        state: int = 0

        @shardbus.subscribes("counter", on_notice="note")
        def record(self, item):
            self.state += 1

        def note(self, notice):
            self.state = 0

        def total(self):
            return self.state

    with shardbus.Worker(node.address, [Tally]):
        paths = node.get("$openapi").json["paths"]
    assert [path for path in paths if "tally" in path] == ["/v1/tally/{id}/total"]


def test_a_token_needs_the_right_to_follow_for_as_long_as_it_does(tmp_path):
    def grant(types):
        (tmp_path / "access.toml").write_text(
            f'version = 1\n[clients.page]\ntokens = ["{digest(token)}"]\n'
            f'call = {{ "*" = ["*"] }}\nfollow = {types}\n')

    def documented():
        return "/v1/counter/{id}/$events" in node.get("$openapi", bearer(token)).json["paths"]

    token = "page-token-0123456789"
    grant(["counter"])
    with sourced("--gateway-access-file", tmp_path / "access.toml") as node:
        add(node, 1, bearer(token))
        assert documented()
        with node.watch(HISTORY, bearer(token)) as stream:
            assert next(stream)["revision"] == 1
            grant([])
            node.reload()
            assert next(stream) == ("error", "not_authorised")
        assert node.get(HISTORY, bearer(token)).status == 403 and not documented()


@pytest.mark.full
def test_a_browser_resumes_across_kills(tmp_path):
    from browser import Browser

    (tmp_path / "www").mkdir()
    (tmp_path / "www/index.html").write_text("<title>Events</title>")
    place = {"store": f"sqlite:{tmp_path}/db", "port": free_address().rpartition(":")[2]}
    with Browser() as browser:
        for total in (3, 6, 9):
            with sourced("--gateway-files", tmp_path / "www", **place) as node:
                add(node, 3)
                if total == 3:  # the first kill comes before the page has had any event
                    browser.open(node.url)
                    browser.run(f"""
                        const source = new EventSource("/v1/{HISTORY}?after=now");
                        source.addEventListener("position", () => window.seen ??= []);
                        source.onmessage = ({{ data }}) => seen.push(JSON.parse(data).revision);""")
                expected = list(range(4, total + 1))
                browser.wait(lambda goal=expected: browser.run("return window.seen") == goal, total)
                node.send(signal.SIGKILL)
                node.wait()
