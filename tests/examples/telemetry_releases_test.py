"""The telemetry example goes through a deployment, on PostgreSQL and under load."""

import collections
import json
import subprocess
import threading

import msgpack
import pytest
import shardbus
from cluster import Cluster, Host
from daemons import BIN, PATIENCE, SLOWER
from postgres import Postgres
from waiting import wait_until

pytestmark = pytest.mark.full

TIMEOUT = 2 * PATIENCE * SLOWER
DEVICES = [f"m{number}" for number in range(24)]
SITES = ["mill", "dock", "yard"]


class Service(Cluster):
    """Nodes that each run one release of the example."""

    def __init__(self, store):
        super().__init__(fixed=True)
        self.store, self.releases = store, {}
        for name in "abcd":
            self.define(name)

    def launch(self, node):
        return Host(BIN / f"telemetry_node_{self.releases[node.name]}", node.name, node.listen,
                    self.store, *self.seeds_of(node), name=node.name)

    def run(self, release, names):
        """Replaces or adds these nodes, one after the other."""
        for name in names:
            if self[name].daemon:
                self.leave(name)
            self.releases[name] = release
            self[name].start()
            self.wait_settled()

    def leave(self, name):
        assert self[name].stop() == 0, self[name].log()

    def restart_all(self):
        nodes = self.alive
        for node in nodes:
            self.leave(node.name)
        for node in nodes:
            node.start()
        self.wait_settled()

    def waiting(self):
        """Gives (type, what is needed, the release that has it) from all nodes."""
        return {(row["type"], wait["needs"], wait["number"]) for node in self.alive
                for row in node.admin("releases")["types"] for wait in row["waiting"]}

    def stored(self, column):
        return sum(row[column] for row in msgpack.unpackb(self.admin("store_types")["data"]))


class Meters:
    """Callers that know only the first release. Each reading counts one more watt-hour."""

    def __init__(self, client):
        self.client = client
        self.counters = dict.fromkeys(DEVICES, 0)
        self.locks = {device: threading.Lock() for device in DEVICES}
        self.failures = []
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.load, args=(DEVICES[first::3],))
                        for first in range(3)]

    def __enter__(self):
        for device in DEVICES:
            self.report(device)  # the starting point, which counts nothing
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def ask(self, type_name, entity, method, payload=None):
        return self.client.entity(type_name, entity).ask(method, payload, TIMEOUT)

    @staticmethod
    def site_of(device):
        return SITES[DEVICES.index(device) % len(SITES)]

    def report(self, device, **more):
        with self.locks[device]:
            reading = {"site": self.site_of(device), "counter_wh": self.counters[device] + 1}
            self.ask("device", device, "report", reading | more)
            self.counters[device] += 1

    def load(self, devices):
        try:
            while not self.stopping.is_set():
                for device in devices:
                    self.report(device)
                self.ask("site", self.site_of(devices[0]), "total")
        except shardbus.ShardbusError as error:
            self.failures.append(error)

    def carry_on(self):
        """Waits until every device has taken two more readings."""
        before = dict(self.counters)
        wait_until(lambda: self.failures or all(self.counters[device] >= before[device] + 2
                                                for device in DEVICES), "all report", TIMEOUT)
        assert not self.failures

    def totals(self):
        totals = collections.Counter()
        for device, counter in self.counters.items():
            totals[self.site_of(device)] += counter - 1
        return totals


@pytest.fixture(name="postgres", scope="module")
def fixture_postgres():
    with Postgres() as server:
        yield server


def roll_back(service, meters, release):
    """Goes back to the first release, and stores messages that only the later one can take."""
    service.leave("d")
    service.run(1, "abc")
    meters.carry_on()
    spare = meters.client.entity("device", "spare")
    spare.enqueue("report", {"site": "spare", "counter_wh": 1, "volts": 400}, TIMEOUT)
    expected = {("device", "the field `volts` of the method report", 2)}
    if release == 3:
        meters.client.entity("site", "credited").enqueue("add", {"wh": 1}, TIMEOUT)
        expected.add(("site", "`Credited` of the stored events", 2))
    wait_until(lambda: len(service.waiting()) >= len(expected), "the stored messages wait")
    assert service.waiting() == expected
    wait_until(lambda: all(what in service.ctl("status").stdout for _, what, _ in expected),
               "`status` names what waits")
    meters.carry_on()


@pytest.mark.parametrize("release", [2, 3])
def test_canary_scale_out_restart_rollback_and_rollout(postgres, release):
    volts = {device: 200 + number for number, device in enumerate(DEVICES)}
    with Service(postgres.new_database()) as service:
        service.run(1, "ab")
        client = service.enter_context(shardbus.connect(
            [node.address for node in service], timeout=TIMEOUT, retry=shardbus.RetryPolicy()))
        with Meters(client) as meters:
            meters.carry_on()
            service.run(release, "c")
            for device in DEVICES:
                meters.report(device, volts=volts[device])
            if release == 3:
                meters.ask("site", "credited", "add", {"wh": 10})
                meters.ask("site", "credited", "credit", {"wh": 3})
            meters.carry_on()
            service.run(1, "d")
            meters.carry_on()
            service.restart_all()
            meters.carry_on()
            roll_back(service, meters, release)
            service.run(release, "abc")
            meters.carry_on()
        assert not meters.failures
        wait_until(lambda: service.stored("outbox") == 0, "all stored messages are delivered")
        assert service.stored("dead_letters") == 0
        assert {site: meters.ask("site", site, "total") for site in SITES} == meters.totals()
        volts["spare"] = 400
        assert {device: meters.ask("device", device, "peak_volts") for device in volts} == volts
        assert meters.ask("site", "credited", "total") == (8 if release == 3 else 0)
        assert service.waiting() == set()


def test_the_printed_descriptions_are_those_of_the_running_release(postgres):
    def check(release):
        printed = json.loads(subprocess.check_output([BIN / f"telemetry_node_{release}"]))
        return {name: service.admin("check_release",
                                    {"type": name, "description": msgpack.packb(description)})
                for name, description in printed.items()}

    with Service(postgres.new_database()) as service:
        service.run(1, "a")
        assert {name: row["number"] for name, row in check(1).items()} == {"device": 1, "site": 1}
        found = {(one["text"], one["effect"])
                 for row in check(3).values() for one in row["differences"]}
        assert found == {("adds the state field `peak_volts`", "carried"),
                         ("adds the view field `peak_volts`", "none"),
                         ("adds the parameter `volts` of report", "routed"),
                         ("adds the method peak_volts", "routed"),
                         ("adds the method credit", "routed"),
                         ("adds the event `Credited`", "routed")}
