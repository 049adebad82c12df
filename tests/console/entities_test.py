"""The console's list of stored entities, and its remedies for other languages."""

import dataclasses

import shardbus
from failing_shop import ADMIN_TOKEN, TOKEN, shop, token_flags
from selenium.webdriver.common.keys import Keys


@dataclasses.dataclass
class Bill:
    owner: str = ""
    total: int = 0


@shardbus.define("bill", shards=2, view=True)
class Bills:
    state: Bill

    def put(self, owner: str, total: int):
        self.state = Bill(owner, total)

    def view(self) -> Bill:
        return self.state


def list_entities(browser, **fields):
    for name in ("type", "where", "order"):
        browser.run("document.querySelector(arguments[0]).value = arguments[1]",
                    f"#entities-{name}", fields.get(name, ""))
    browser.find("#entities-form button").send_keys(Keys.ENTER)  # a click may miss as panels grow


def test_an_admin_lists_and_filters_entities(browser, tmp_path):
    with shop(*token_flags(tmp_path)) as (node, _):
        node.cluster.worker(node, [Bills])
        for number in range(60):
            node.ask("bill", f"b{number:02}", "put", {"owner": "<b>ann</b>", "total": number})
            node.ask("cart", f"c{number:02}", "put", {"content": {}})
        browser.open(node.daemon.fields["http"].replace("//", f"//anyone:{ADMIN_TOKEN}@"))
        browser.wait_for_text("#entities", "Activates nothing")
        browser.wait_for_row("#members", Node="a")
        list_entities(browser, type="bill", where="total > 5\nowner contains ann", order="total")
        browser.wait_for_row("#entities", Id="b06", View='{"owner": "<b>ann</b>", "total": 6}')
        assert len(browser.table("#entities")) == 50
        browser.find("#entities-next").click()
        browser.wait_for_row("#entities", Id="b59")
        browser.find("#entities .id button").click()
        browser.wait_for_text("#lookup-result", '"total": 56')
        list_entities(browser, type="cart")
        browser.wait_for_row("#entities", Id="ann")
        browser.find("#entities-next").click()
        browser.wait_for_row("#entities", Id="c59")
        assert browser.messages() == []
        list_entities(browser, type="bill", where="totl > 5")
        browser.wait_for_text("#entities", "did you mean 'total'?")


def test_the_ordinary_token_lists_nothing(browser, tmp_path):
    with shop(*token_flags(tmp_path)) as (node, _):
        browser.open(node.daemon.fields["http"].replace("//", f"//anyone:{TOKEN}@"))
        list_entities(browser, type="cart")
        browser.wait_for_text("#entities", "Listing failed: stored entities need the admin token")


def test_a_remedy_is_one_that_the_language_has(browser):
    script = """return import("./remedies.js").then(({ withAvailableRemedy }) => arguments[0].map(
        (languages) => withAvailableRemedy({ type: "cart", remedy: "cache" },
            languages.map((language) => ({ language, types: [{ type: "cart" }] }))).remedy))"""
    with shop() as (node, _):
        browser.open(node.daemon.fields["http"])
        hosts = [[], ["python"], ["go", "python"], ["go"], ["java", "typescript"]]
        assert browser.run(script, hosts) == ["cache"] * 3 + ["watch"] * 2
