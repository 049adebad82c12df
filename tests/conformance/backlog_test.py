"""The only worker of each language finishes a backlog of tells when it or its node stops."""

import pytest
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from recorder import LONG, Target
from runners import LANGUAGES, PATIENCE, embeds_node
from scripts import unique
from tap import Tap
from waiting import wait_until

TELLS = 600
pytestmark = pytest.mark.parametrize("package", [one for one in LANGUAGES if not embeds_node(one)])


@pytest.fixture(scope="module")
def store():
    with Postgres({"fsync": "off"}) as server:
        yield server


@pytest.fixture
def site(store):
    with Cluster(*PATIENT, "--leave-timeout=600s", "--ping-interval=60s", "--builtin-types=false",
                 "--store", store.new_database()) as cluster:
        cluster.start("a", "b")
        yield cluster


def fill(site, runner, handler_ms):
    """Gives the label of a worker that knows only node a."""
    label, addresses = unique(), [site["a"].address]
    runner.call("host", worker=label, addresses=addresses, **LONG)
    runner.call("connect", client=label, addresses=addresses, **LONG)
    site.wait(types=["probe"])
    runner.forget_events()
    probe = Target(runner, label, "probe")
    probe.ask("add", 1)
    probe.call("tell", "sleep", handler_ms, count=TELLS)
    runner.call("flush", client=label, **LONG)
    runner.call("close", client=label)
    return label


def test_when_it_stops(site, runners, package):
    runner = runners[package]
    runner.call("stop", worker=fill(site, runner, 3), deadline_ms=600_000)
    assert runner.count_events(event="sleeping") == TELLS


def test_when_its_node_stops(site, runners, package):
    runner = runners[package]
    site.callback(runner.call, "stop", worker=fill(site, runner, 3))
    assert site["a"].stop() == 0
    assert runner.count_events(event="sleeping") == TELLS


def test_without_enough_time_it_runs_its_hook_and_counts_the_rest(site, runners, package):
    runner = runners[package]
    runner.start("stop", worker=fill(site, runner, 50), deadline_ms=8000).result(PATIENCE)
    assert runner.count_events(event="deactivated") == 1
    left = TELLS - runner.count_events(event="sleeping")
    assert any(f"left {left} tells unhandled" in line for line in runners.logs()[package])


@pytest.mark.parametrize("finds", ["a", pytest.param("b", marks=pytest.mark.full)])
def test_when_it_stops_between_two_nodes(site, runners, package, finds):
    def wait_until_sent_away():
        wait_until(lambda: not site["a"].admin("workers")["workers"], "the worker is sent away")

    runner, label, port = runners[package], unique(), free_port()
    runner.call("host", worker=label, addresses=[site["a"].address, f"127.0.0.1:{port}"], **LONG)
    site.wait(types=["probe"])
    client = site["b"].client
    probe = client.entity("probe", "")
    probe.ask("add", 1, timeout=PATIENCE)
    site["a"].daemon.terminate()
    wait_until_sent_away()
    assert probe.ask("add", 1, timeout=PATIENCE) == 2  # then its node refuses it for a while
    wait_until_sent_away()
    runner.forget_events()
    for _ in range(TELLS):
        probe.tell("sleep", 1)
    client.flush(PATIENCE)
    if finds == "b":
        site.enter_context(Tap(site["b"], port))
    runner.call("stop", worker=label, deadline_ms=600_000)
    assert runner.count_events(event="sleeping") == TELLS
    assert site["a"].wait_ended() == 0
