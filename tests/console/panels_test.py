"""Every panel of the console, on a healthy cluster with a hot key and hostile names."""

import threading

import pytest
import shardbus
from daemons import PATIENCE
from http_cluster import three_nodes, traffic
from raw_peer import ask_once, wait_until
from selenium.webdriver import Keys

# Each id, and how the console has to show it.
HOSTILE = {
    b"<img src=x onerror=alert(1)>": "<img src=x onerror=alert(1)>",
    b"\"'&amp;+%41#?node=b": "\"'&amp;+%41#?node=b",
    b"a\nb\x1b[31m\x00": r"a\x0ab\x1b[31m\x00",
    "\u202egnp.exe\u200b\u0085".encode(): r"\u{202e}gnp.exe\u{200b}\u{85}",
    b"\xff\xfeA\\": r"\xff\xfeA" + "\\\\",
    rb"\xff": r"\\xff",
    " Grüße  東京 ".encode(): r"\x20Grüße \x20東京\x20",
    b"x" * 256: "x" * 256,
}
CLUSTER = "<b>shop</b>\u202e"
SLOW_TYPE, SLOW_TYPE_SHOWN = "<i>slow\n", r"<i>slow\x0a"

COLOUR_AT_CURSOR = """
const [canvas, cursor] = ["#map-grid", "#map-cursor"].map((one) => document.querySelector(one));
const copy = new OffscreenCanvas(1, 1).getContext("2d");
copy.drawImage(canvas, -cursor.offsetLeft, -cursor.offsetTop);
return [...copy.getImageData(0, 0, 1, 1).data];
"""


@pytest.fixture(scope="module")
def nodes():
    with three_nodes("--cluster", CLUSTER, "--store", "memory") as nodes:
        with traffic(nodes["a"].address, {b"front-page": 2000, **dict.fromkeys(HOSTILE, 50)}):
            yield nodes


@pytest.fixture(scope="module")
def opened(browser, nodes):
    """The page of a node that is not the coordinator."""
    browser.open(nodes["b"].fields["http"])
    browser.wait_for_row("#keys", Id="front-page")
    return browser


@pytest.fixture
def page(opened, nodes):
    yield opened
    assert opened.messages() == []
    origin = nodes["b"].fields["http"] + "/"
    assert [request for request in opened.requests()
            if request[0] != "GET" or not request[1].startswith(origin)] == []


def where(nodes, entity, type_name="counter"):
    with shardbus.connect(nodes["a"].address) as bus:
        return bus.entity("$node", "").ask("where", {"type": type_name, "id": entity})


def selected_shard(page):
    return int(page.find("#map-grid").get_attribute("aria-valuenow"))


def test_header_and_members(page, nodes):
    assert page.text("#connection") == "Live"
    assert page.text("#cluster-name") == r"<b>shop</b>\u{202e}"
    assert page.text("#serving-node") == "via b"
    page.wait_for_text("#tile-members", "3 of 3")
    page.wait_for_text("#tile-shards", "768")
    for name, node in nodes.items():
        page.wait_for_row("#members", Node=name, State="up", Address=node.address[len("tcp://"):])
    assert sum(int(row["Shards"]) for row in page.table("#members")) == 768
    assert "Coordinator a" in page.text("#members header")


def test_the_hot_key_is_first_with_its_place_and_remedy(page, nodes):
    place = where(nodes, b"front-page")
    row = page.wait_for_row("#keys", Id="front-page", Shard=f"counter:{place['shard']}",
                            Node=place["owner"], Reads="0%", Remedy="split")
    assert "split the key" in row["Advice"] and float(row["Share"].rstrip("%")) > 50
    assert page.table("#keys")[0]["Id"] == "front-page"
    page.wait_for_text("#tile-key", "front-page")


@pytest.mark.full
def test_charts_show_the_busiest_beside_the_mean(page, nodes):
    place = where(nodes, b"front-page")
    page.wait_for_text("#node-chart", f"({place['owner']})")
    page.wait_for_text("#shard-chart", f"(counter:{place['shard']})")
    page.wait_for_refresh()
    for chart in ("#node-chart", "#shard-chart"):
        assert "× the mean" in page.text(chart)
        busiest, mean = page.run(  # in one script, because a refresh replaces the lines
            "return [...arguments].map(line => document.querySelector(line).getBBox())",
            f"{chart} path.busiest", f"{chart} path.mean")
        assert busiest["width"] > 0 and busiest["y"] < mean["y"]
    page.find("#node-chart svg").send_keys(Keys.ARROW_LEFT)
    assert "× the mean at " in page.text("#node-chart")


@pytest.mark.full
def test_the_map_shows_owner_and_load(page, nodes):
    place = where(nodes, b"front-page")
    page.find("#keys tbody tr:first-child .clip button").click()
    assert selected_shard(page) == place["shard"]
    assert page.text("#map-detail").startswith(f"counter:{place['shard']} on {place['owner']} · ")
    by_owner = page.run(COLOUR_AT_CURSOR)
    other = page.find(f"#map-owners button:nth-child({2 if place['owner'] == 'a' else 1})")
    other.click()
    dimmed = page.run(COLOUR_AT_CURSOR)
    other.click()
    assert dimmed != by_owner == page.run(COLOUR_AT_CURSOR)

    page.find("#map-mode [value=load]").click()
    assert sum(page.run(COLOUR_AT_CURSOR)) < sum(by_owner)  # the dark end of the scale
    page.find("#map-type").send_keys("kv")
    assert page.text("#map-detail").startswith("kv:0 on ")
    assert page.text("#map-detail").endswith("idle") and page.run(COLOUR_AT_CURSOR) == dimmed
    page.find("#map-mode [value=owner]").click()


def test_hostile_ids_stay_text_and_can_be_looked_up(page, nodes):
    for entity, shown in HOSTILE.items():
        page.wait_for_row("#keys", Id=shown)
        page.run("[...document.querySelectorAll('#keys .id button')]"
                 ".find((button) => button.textContent === arguments[0]).click()", shown)
        place = where(nodes, entity)
        page.wait_for_text("#lookup-message", f"Active on {place['owner']}.")
        assert {"Id": shown, "Hash": place["hash"]}.items() <= page.facts().items()
    assert page.run("return document.querySelectorAll('main img, b, i').length") == 0
    assert not set(page.text("body")) & set("\x00\x1b\x85\u200b\u202e")


@pytest.mark.full
def test_lookup_activates_nothing(page, nodes):
    place = where(nodes, b"{ann}cart", "kv")
    page.look_up("kv", "{ann}cart")
    page.wait_for_text("#lookup-message", f"Not active on {place['owner']}.")
    assert {"Shard": f"{place['shard']} of 256", "Hashed part": "ann"}.items() <= (
        page.facts().items())
    assert ask_once(nodes[place["owner"]].address, "$node", "", "entities", {"type": "kv"}) == {
        "ids": [], "more": False}
    page.look_up("absent", "x")
    page.wait_for_text("#lookup-message", "no node of the cluster hosts this type")


@pytest.mark.full
def test_store_health_of_every_member(page, nodes):
    for name in nodes:
        page.wait_for_row("#store", Node=name, State="available")


@pytest.mark.full
def test_a_move_is_shown_while_open_and_afterwards(page, nodes):
    may_finish = threading.Event()

    @shardbus.host(SLOW_TYPE, shards=1, slow_handler=None)
    class Slow:
        def __init__(self, context):
            pass

        def get(self):
            return 1

        def save(self):
            return may_finish.wait(PATIENCE)

        def load(self, state):
            pass

    coordinator = nodes["a"].address
    with shardbus.Worker(coordinator, [Slow]):
        wait_until(lambda: ask_once(coordinator, SLOW_TYPE, "x", "get"), "the entity")
        with shardbus.Worker(nodes["c"].address, [Slow]):
            order = {"order": "move", "type": SLOW_TYPE, "shard": 0, "node": "c", "actor": "<i>ann"}
            move = {"Shard": f"{SLOW_TYPE_SHOWN}:0", "From": "a", "To": "c", "Actor": "<i>ann"}
            try:
                wait_until(lambda: ask_once(coordinator, "$node", "", "order", order), "the order")
                page.wait_for_row("#moves-open", **move)
            finally:
                may_finish.set()
            page.wait_for_row("#moves-recent", Cause="ordered", **move)
            page.wait_for_text("#moves-open", "No shard is moving.")
            page.look_up(SLOW_TYPE_SHOWN, "x")
            page.wait_for_text("#lookup-message", "on c.")
            page.look_up("kv", "x")


@pytest.mark.full
def test_the_slowest_shards_show_their_percentiles(page, nodes):
    place = where(nodes, "timed", "echo")
    with shardbus.connect(nodes["a"].address) as bus:
        for _ in range(200):
            bus.entity("echo", "timed").ask("get")
    row = page.wait_for_row("#latency", Shard=f"echo:{place['shard']}", Node=place["owner"])
    assert 0 < float(row["P50 ms"]) <= float(row["P99 ms"].replace(",", ""))


@pytest.mark.full
def test_the_keyboard_reaches_and_works_every_control(page):
    page.find("#pause").send_keys(Keys.SPACE)
    assert page.text("#connection") == "Paused"
    controls = page.run("return [...document.querySelectorAll('a, button, input, select, "
                        "textarea, [tabindex]')].filter((one) => one.checkVisibility() && "
                        "!one.closest('tbody') && (one.type !== 'radio' || one.checked))")
    page.run("window.reached = []; addEventListener('focusin', ({target}) => "
             "getComputedStyle(target).outlineStyle !== 'none' && reached.push(target));"
             "document.querySelector('nav a').focus()")
    in_rows = page.run("return document.querySelectorAll('tbody :is(button, [tabindex])').length")
    page.press(Keys.TAB * (len(controls) + in_rows))
    reached = page.run("return reached")
    assert [one.get_attribute("outerHTML") for one in controls if one not in reached] == []
    page.find("#pause").send_keys(Keys.ENTER)
    assert page.text("#connection") == "Live"

    page.find("#keys tbody tr:first-child .clip button").send_keys(Keys.ENTER)
    assert page.focused == page.find("#map-grid")
    for keys, shard in ((Keys.END, 255), (Keys.HOME + Keys.ARROW_RIGHT * 2, 2),
                        (Keys.ARROW_DOWN + Keys.ARROW_UP, 2), (Keys.TAB + "77", 77)):
        page.press(keys)
        assert selected_shard(page) == shard
    page.find("#keys tbody tr:first-child .id button").send_keys(Keys.ENTER)
    page.press(Keys.END, "-2", Keys.ENTER)
    page.wait(lambda: page.facts().get("Id") == "front-page-2", "the lookup")


@pytest.mark.full
def test_focus_and_selection_survive_a_change_of_rank(page, nodes):
    button = page.find("#keys tbody tr:first-child .id button")
    page.run("arguments[0].focus(); getSelection().selectAllChildren(arguments[0])", button)
    with traffic(nodes["a"].address, {b"breaking-news": 15000}):
        page.wait(lambda: page.table("#keys")[0]["Id"] == "breaking-news", "a new hottest key")
    assert page.focused == button
    assert page.run("return getSelection().toString()") == "front-page"


@pytest.mark.full
def test_both_themes_follow_the_system_or_the_choice(page):
    def is_dark():
        background, text = (sum(page.run(
            "return getComputedStyle(document.body)[arguments[0]].match(/\\d+/g).map(Number)", one))
            for one in ("backgroundColor", "color"))
        assert abs(background - text) > 500
        return background < text

    assert not is_dark()
    page.prefer("dark")
    assert is_dark()
    page.find("#theme").send_keys("Light")
    assert not is_dark()
    page.prefer("light")
    page.find("#theme").send_keys(Keys.END)
    page.driver.refresh()
    assert is_dark()


@pytest.mark.full
def test_a_narrow_window_needs_no_sideways_scrolling(page):
    page.resize(360, 800)
    page.wait_for_row("#keys", Id="x" * 256)
    page.look_up("counter", "x" * 256)
    page.wait_for_text("#lookup-message", "Active on")
    page.wait_for_refresh()
    assert page.run("return [...document.querySelectorAll('html, .panel')].filter((one) => "
                    "one.scrollWidth > one.clientWidth).map((one) => one.id)") == []
    page.resize(1400, 1000)
