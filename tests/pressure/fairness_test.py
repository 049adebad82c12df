"""A backlog delays only its own callers. A wait is counted in the handlers that start meanwhile."""

import pytest
from jobs import THREADS, Job, Probe, hosting
from sinks import PATIENCE
from waiting import wait_until

FULL = pytest.mark.full


def add_backlog(client, source, count, entities):
    if source == "outbox":
        client.entity("probe", "sender").ask(
            "send", {"to": "job", "count": count, "entities": entities}, PATIENCE)
        return
    method = {"tells": "run", "reminders": "remind"}[source]
    for number in range(count):
        client.entity("job", str(number % entities)).tell_wait(method, number)
    client.flush(PATIENCE)


def expect_drained(workload, count):
    workload.hurry()
    wait_until(lambda: len(workload.started) >= count, "the backlog drains", PATIENCE)
    assert sorted(workload.started) == list(range(count))


@pytest.mark.parametrize("source, asked, count", [
    ("tells", "probe", 200), ("reminders", "probe", 200), ("outbox", "job", 200),
    pytest.param("tells", "job", 10_000, marks=FULL),
    pytest.param("reminders", "job", 10_000, marks=FULL),
    pytest.param("outbox", "probe", 10_000, marks=FULL)])
def test_an_ask_passes_the_background_work_of_its_worker(source, asked, count):
    with hosting([Job, Probe]) as (node, workload):
        other = node.client.entity(asked, "other")
        other.ask("position", timeout=PATIENCE)
        add_backlog(node.client, source, count, entities=count)
        wait_until(lambda: len(workload.started) > 2 * THREADS, "the backlog is being handled")
        for _ in range(4):
            workload.gate.clear()  # so that the ask's way to the node does not count
            position = other.ask_future("position", timeout=PATIENCE)
            node.client.entity("echo", "behind").ask("echo", timeout=PATIENCE)
            before = len(workload.started)
            workload.gate.set()
            assert position.result() - before <= 3 * THREADS
        expect_drained(workload, count)


def test_a_tell_passes_a_backlog_of_asks():
    with hosting([Job]) as (node, workload):
        workload.gate.clear()
        asks = [node.client.entity("job", str(number)).ask_future("run", number, PATIENCE)
                for number in range(200)]
        node.client.entity("job", "other").tell("run", 200)
        node.client.flush(PATIENCE)
        workload.gate.set()
        wait_until(lambda: 200 in workload.started, "the tell starts")
        assert workload.started.index(200) <= 6 * THREADS  # its entity has to start, too
        expect_drained(workload, 201)
        assert [ask.result() for ask in asks] == [None] * 200


@pytest.mark.parametrize("count, entities, buffered", [
    (600, 600, 1024), pytest.param(30_000, 100, 65_536, marks=FULL),
    pytest.param(30_000, 30_000, 65_536, marks=FULL)])
def test_an_outbox_backlog_does_not_delay_another_workers_reminder(count, entities, buffered):
    with hosting([Job], [Probe], flags=("--buffered-messages", str(buffered))) as (node, workload):
        add_backlog(node.client, "outbox", count, entities)
        wait_until(lambda: workload.started, "the backlog is being handled")
        node.client.entity("probe", "clock").ask("remind", timeout=PATIENCE)
        before = len(workload.started)
        [position] = wait_until(lambda: workload.rung, "the reminder fires")
        assert position - before <= 200
        expect_drained(workload, count)


@pytest.mark.parametrize("size_is_known", [True, False])
def test_queued_asks_with_large_replies_do_not_delay_their_clients_other_asks(size_is_known):
    size = 500_000
    with hosting([Job, Probe]) as (node, workload):
        report = node.client.entity("job", "report")
        if size_is_known:
            report.ask("render", size, PATIENCE)
        large = [report.ask_future("render", size, PATIENCE) for _ in range(150)]
        small = [node.client.entity("probe", str(number)).ask_future("position", timeout=PATIENCE)
                 for number in range(16)]
        assert max(ask.result() for ask in small) <= 50
        workload.hurry()
        assert [len(ask.result()) for ask in large] == [size] * 150
