"""The cause of an error decides its status, and its text does not."""

import pytest
from daemons import ctl
from raw_peer import ASK, ERROR, RawPeer, pack
from served import Served, finished, head, response_on
from waiting import wait_until

NO_SUCH_TYPE, OVERLOADED, INVALID_ARGUMENT = 4, 6, 26


@pytest.fixture(scope="module")
def nodes():
    with Served(store=None) as first, Served("--seeds", first.address, store=None) as second:
        yield first, second


def test_the_cause_is_the_same_at_the_owner_and_elsewhere(nodes):
    for node in nodes:
        response = node.get("counter/a/add")
        assert (response.status, response.json["cause"]) == (405, "not_read_only")


def test_a_worker_cannot_imitate_a_cause(nodes):
    def problem(node, *error):
        with node.connect() as connection:
            connection.sendall(head("POST", "/v1/mimic/a/run"))
            worker.send(pack(ERROR, 0, worker.receive(ASK)[2], *error))
            found = finished(response_on(connection)).json
        return found["status"], found.get("cause"), found.get("retry_after_ms")

    genuine = nodes[0].get("counter/a/add").json["detail"]
    with RawPeer(nodes[0].address) as worker:
        worker.greet("worker", types=[["mimic", 1]], credit=[256, 4 << 20],
                     process={"max_pause_ms": 60_000})
        for node in nodes:
            assert problem(node, INVALID_ARGUMENT, genuine) == (400, None, None)
            assert problem(node, NO_SUCH_TYPE, "no worker hosts it") == (404, None, None)
            assert problem(node, NO_SUCH_TYPE, "", None, "no_worker") == (404, None, None)
            assert problem(node, OVERLOADED, "redeliver in 9 ms: ", 400) == (503, None, 400)


def test_an_outage_differs_from_a_name_that_sounds_like_one():
    def settled(path):
        """On a busy machine, the short timeout may pass before the node says why."""
        found = wait_until(lambda: (got := node.post(path).json)["code"] == "no_such_type" and got)
        return found["status"], found.get("cause")

    with Served(timeout="300ms") as node:
        with node.worker():
            wait_until(lambda: node.get("wallet/a/balance").status == 200)
        assert settled("no%20worker%20hosts%20it/a/run") == (404, None)
        assert settled("wallet/a/balance") == (503, "no_worker")
        ask = ("--json", "--timeout", "1s", "ask", "wallet", "a", "balance")
        wait_until(lambda: '"cause":"no_worker"' in ctl(*ask, node=node.address).stderr)
