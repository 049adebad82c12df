"""Indexes, operators and limits in each language that has a worker ("Reads" in README.md)."""

import contextlib
from collections.abc import Iterator
from typing import Any

import msgpack
import pytest
from raw_peer import ASK, ask_or_raise
from scripts import Runners, Stage, unique
from tap import Tap
from waiting import wait_until

INDEX = ["owner", "at"]


class Orders(contextlib.ExitStack):
    """A client and a worker of a defined type that no other test uses."""

    def __init__(self, stage: Stage, package: str) -> None:
        super().__init__()
        self._runner, self._node, self._type = stage.runners[package], stage.node, unique()
        self.tap = self.enter_context(Tap(stage.node))
        self._runner.call("host", worker=self._type, orders=self._type, **stage.place)
        self.callback(self._runner.call, "stop", worker=self._type, deadline_ms=60_000)
        self._runner.call("connect", client=self._type, **self.tap.place)
        self.callback(self._runner.call, "close", client=self._type)

    def put(self, entity: str, owner: str, total: int, *tags: str) -> None:
        payload = msgpack.packb({"owner": owner, "total": total, "tags": tags})
        self._runner.call("ask", client=self._type, type=self._type, id=entity, method="put",
                          payload=payload.hex(), retry=True, timeout_ms=60_000)

    def query(self, **fields: Any) -> Any:
        return self._runner.call("read", action="query", client=self._type, type=self._type,
                                 count=1000, **fields)["items"]

    def ask_node(self, method: str, **fields: Any) -> Any:
        return ask_or_raise(self._node.address, "$node", "", method, {"type": self._type, **fields})


def rows(**totals: int) -> list[Any]:
    return [[entity, [total, total]] for entity, total in totals.items()]


@pytest.fixture(scope="module")
def stage(runners: Runners, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    with Stage(runners, "--store", f"sqlite:{tmp_path_factory.mktemp('node')}/store.db") as shared:
        yield shared


@pytest.fixture(params=["python", "typescript", "go", "java"])
def orders(stage: Stage, request: pytest.FixtureRequest) -> Iterator[Orders]:
    with Orders(stage, request.param) as hosted:
        hosted.put("a", "ann", 9, "gift")
        hosted.put("b", "bob", 2, "urgent", "gift")
        hosted.put("c", "ann", 10)
        hosted.put("d", "joanna", 4, "gifts")
        hosted.put("e", "ann", 1, "urgent")
        yield hosted


def test_a_query_uses_the_declared_index(orders: Orders) -> None:
    latest = {"where": [["owner", "=", "ann"]], "order_by": "at", "descending": True}
    assert orders.query(**latest) == rows(c=10, a=9, e=1)
    wait_until(lambda: orders.ask_node("query", explain=True, **latest)["index"] == INDEX,
               "the query uses the index")
    assert orders.query(**latest) == rows(c=10, a=9, e=1)
    orders.put("c", "bob", 10)
    orders.put("f", "ann", 5)
    assert orders.query(limit=2, **latest) == rows(a=9, f=5)


def test_the_operators_for_lists_and_text(orders: Orders) -> None:
    for condition, expected in [(["owner", "in", ["bob", "joanna", "zoe"]], rows(b=2, d=4)),
                                (["total", "in", [1, 10]], rows(e=1, c=10)),
                                (["tags", "contains", "gift"], rows(b=2, a=9)),
                                (["owner", "starts_with", "an"], rows(e=1, a=9, c=10))]:
        assert orders.query(where=[condition], order_by="total") == expected, condition


def test_a_small_limit_is_sent_as_that_of_the_page(orders: Orders) -> None:
    assert orders.query(order_by="total", limit=2) == rows(e=1, b=2)
    assert {msgpack.unpackb(one[-1])["limit"] for one in orders.tap.envelopes
            if one[0] == ASK and one[5] == "query"} == {2}
    assert len(orders.query(limit=5000)) == 5  # the node would refuse such a page
