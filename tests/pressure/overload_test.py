"""Under lasting overload, the work that is done is answered, and the rest is refused."""

import contextlib
import http.client
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from daemons import SLOWER
from jobs import THREADS, Job, hosting
from ports import free_port
from sinks import PATIENCE

HANDLER, DEADLINE = 0.05 * SLOWER, 1 * SLOWER


def ask_directly(client, retry, entity, number):
    """Returns the outcome, and the advised time to retry."""
    try:
        client.entity("job", entity).ask("run", number, DEADLINE, retry=retry)
    except shardbus.Overloaded as refusal:
        return "refused", refusal.retry_after
    except (shardbus.Timeout, shardbus.Expired):
        return "late", None
    return "answered", None


def ask_gateway(port, entity, number):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, PATIENCE)) as connection:
        connection.request("POST", f"/v1/job/{entity}/run", json.dumps(number),
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        if b'"overloaded"' in response.read():
            assert response.status == 503
            return "refused", int(response.headers["Retry-After"])
        return {200: "answered", 503: "late", 504: "late"}[response.status], None


def offer(ask, rate, count):
    """Starts the asks on schedule, whether or not earlier ones have ended."""
    start, asks = time.monotonic(), []
    with ThreadPoolExecutor(count) as pool:
        for number in range(count):
            time.sleep(max(0, start + number / rate - time.monotonic()))
            asks.append(pool.submit(ask, number))
    return [one.result() for one in asks]


def check_overload(route, entities, load):
    """`load` is the offered rate, as a multiple of what the handlers can do."""
    port = free_port()
    flags = ("--gateway-listen", f"127.0.0.1:{port}", "--gateway-call-timeout", f"{DEADLINE}s")
    with hosting([Job], seconds=HANDLER, flags=flags) as (node, workload):
        client, retry = node.client, shardbus.RetryPolicy() if route == "retry" else None

        def ask(number):
            if route == "http":
                return ask_gateway(port, number % entities, number)
            return ask_directly(client, retry, str(number % entities), number)

        rate = load * min(entities, THREADS) / HANDLER
        outcomes = offer(ask, rate, round(4 * DEADLINE * rate))
        committed = sum(client.entity("job", str(number)).ask("count", timeout=PATIENCE)
                        for number in range(entities))
    answered, refused, late = (
        {number for number, (outcome, _) in enumerate(outcomes) if outcome == wanted}
        for wanted in ("answered", "refused", "late"))
    handled = set(workload.started)
    assert committed == len(workload.started) == len(handled)
    assert answered <= handled
    assert not refused & handled
    assert all(outcomes[number][1] > 0 for number in refused)
    # At first, the node cannot tell overload from a burst.
    steady = set(range(len(outcomes) // 2, len(outcomes)))
    assert len(answered & steady) >= 0.75 * len(handled & steady)
    assert len(answered & steady) >= 0.5 * len(steady) / load
    assert len(refused & steady) > 2 * len(late & steady)


@pytest.mark.parametrize("route, entities",
                         [("plain", 1), ("retry", 1), ("http", 1), ("plain", 100)])
def test_an_overloaded_type_answers_what_it_handles_and_refuses_the_rest(route, entities):
    check_overload(route, entities, 2)


@pytest.mark.parametrize("entities", [1, 100])
def test_a_burst_that_fits_its_deadlines_is_answered_in_full(entities):
    with hosting([Job], seconds=0.005) as (node, _):
        asks = [node.client.entity("job", str(number % entities)).ask_future("run", 0, PATIENCE)
                for number in range(200)]
        assert [ask.result() for ask in asks] == [None] * 200


def test_an_ask_that_would_expire_behind_tells_is_refused_and_does_not_run():
    with hosting([Job], seconds=HANDLER) as (node, workload):
        job = node.client.entity("job", "busy")
        for number in range(1000):
            job.tell("run", number)
        # Several, because a refusal on a busy machine may reach its caller too late.
        asks = [job.ask_future("run", -1, timeout=share * DEADLINE) for share in (1, 1.5, 2)]
        errors = [type(ask.exception()) for ask in asks]
        workload.hurry()
        assert shardbus.Overloaded in errors
        assert job.ask("count", timeout=PATIENCE) == 1000
