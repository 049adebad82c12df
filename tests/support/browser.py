"""Headless Chromium, and the console as a user reads and operates it."""

import json
import os
import shutil

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from waiting import wait_until

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--disable-dev-shm-usage"]
PATIENCE = 40

# One script reads a whole table, so that no refresh comes between two cells.
READ_TABLE = """
const table = document.querySelector(arguments[0] + " table");
const titles = [...table.tHead.rows[0].cells].map((cell) => cell.textContent);
return [...table.tBodies[0].rows].map((row) =>
  Object.fromEntries([...row.cells].map((cell, i) => [titles[i], cell.textContent])));
"""


def program(name):
    path = shutil.which(name)
    assert path, f"{name} is not in PATH: install the packages chromium and chromium-driver"
    return path


class Browser:
    """Use as a context manager."""

    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = program("chromium")
        for flag in FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else []):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
        options.add_experimental_option("perfLoggingPrefs", {"enablePage": False})
        options.ignore_local_proxy_environment_variables()
        self.driver = webdriver.Chrome(service=Service(program("chromedriver")), options=options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.quit()

    def open(self, url):
        """Loads a page; the logs start empty."""
        self.driver.get("about:blank")
        self.messages()
        self.requests()
        self.resize(1400, 1000)
        self.prefer("light")
        self.driver.get(url)

    def resize(self, width, height):
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})

    def prefer(self, scheme):
        """Sets the colour scheme of the operating system."""
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def run(self, script, *arguments):
        return self.driver.execute_script(script, *arguments)

    def find(self, selector):
        return self.driver.find_element(By.CSS_SELECTOR, selector)

    def text(self, selector):
        """The text that is rendered."""
        return self.run("return document.querySelector(arguments[0]).innerText", selector)

    def table(self, selector):
        """A dictionary per row, by column title."""
        return self.run(READ_TABLE, selector)

    def press(self, *keys):
        webdriver.ActionChains(self.driver, duration=0).send_keys(*keys).perform()

    @property
    def focused(self):
        return self.driver.switch_to.active_element

    def wait(self, condition, what):
        try:
            return wait_until(condition, what, PATIENCE)
        except AssertionError as late:
            raise AssertionError(f"{late}\n{self.text('body')}\n{self.messages()}") from None

    def wait_for_text(self, selector, text):
        self.wait(lambda: text in self.text(selector), f"{text!r} in {selector}")

    def wait_for_row(self, selector, **cells):
        def matching():
            return [row for row in self.table(selector) if cells.items() <= row.items()]
        return self.wait(matching, f"a row with {cells} in {selector}")[0]

    def wait_for_refresh(self):
        """Waits until the page has drawn newer traffic figures."""
        script = "return document.querySelector('#node-chart .busiest').getAttribute('d')"
        before = self.run(script)
        self.wait(lambda: self.run(script) != before, "a refresh")

    def look_up(self, type_name, entity):
        for selector, value in (("#lookup-type", type_name), ("#lookup-id", entity)):
            self.run("document.querySelector(arguments[0]).value = arguments[1]", selector, value)
        self.find("#lookup button").click()

    def facts(self):
        """The result of the lookup."""
        return dict(self.run("return [...document.querySelector('#lookup-result').children]"
                             ".map((row) => [...row.children].map((part) => part.textContent))"))

    def messages(self):
        """What the developer console has logged since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser")]

    def requests(self):
        """The method and URL of each request since the last call."""
        events = [json.loads(entry["message"])["message"]
                  for entry in self.driver.get_log("performance")]
        return [(event["params"]["request"]["method"], event["params"]["request"]["url"])
                for event in events if event["method"] == "Network.requestWillBeSent"]
