"""Queries of a defined type compare by the declared types of its view."""

import dataclasses
import enum
import operator
import random
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from uuid import UUID

import pytest
import shardbus
from daemons import PATIENCE
from documents import ids, put, rows, serve
from raw_peer import NoReply


class Stage(enum.Enum):
    OPEN = "open"
    PAID = "paid"


@dataclasses.dataclass
class Address:
    zip: str = ""


@dataclasses.dataclass
class Order:
    owner: str = ""
    total: Decimal = Decimal(0)
    count: int | None = None
    day: date = date(2000, 1, 1)
    at: datetime = datetime(2000, 1, 1, tzinfo=UTC)
    stage: Stage = Stage.OPEN
    key: UUID = UUID(int=0)
    address: Address = dataclasses.field(default_factory=Address)
    members: list[str] = dataclasses.field(default_factory=list)
    sizes: dict[int, int] = dataclasses.field(default_factory=dict)
    hosts: dict[str, int] = dataclasses.field(default_factory=dict)
    seen: dict[UUID, int] = dataclasses.field(default_factory=dict)


def order_type(declare=shardbus.define):
    @declare("doc", shards=7, persistence="state", view=True)
    class Orders:
        state: Order

        def __init__(self, ctx):
            self.state = Order()

        def put(self, order: Order):
            self.state = order

        def view(self) -> Order:
            return self.state

    return Orders


def host(cluster, url, declare=shardbus.define):
    node = cluster.add("a", "--store", url)
    cluster.worker(node, [order_type(declare)])
    cluster.wait(types=["doc"])
    return node


def store(node, **orders):
    for ask in [node.client.entity("doc", name).ask_future("put", {"order": order}, PATIENCE)
                for name, order in orders.items()]:
        ask.result()


def test_text_is_compared_as_text_and_a_date_as_a_time(cluster):
    node = host(cluster, "memory")
    codes = ["01234", "1000", "10115", "1e+3", "20095", "9000"]
    store(node, **{f"e{n}": Order(code, address=Address(code), day=date(2020 + 20 * n, 1, 1))
                   for n, code in enumerate(codes)})
    assert ids(node, ("owner", "=", "1000")) == ids(node, ("owner", "=", 1000)) == ["e1"]
    paged = [""]
    while page := list(node.client.query("doc", [("address.zip", ">", paged[-1])], limit=2,
                                         order_by="address.zip", timeout=PATIENCE)):
        paged += [row.view["address"]["zip"] for row in page]
    assert paged[1:] == codes
    assert ids(node, ("day", "<", datetime(2030, 5, 1, 12, tzinfo=UTC))) == ["e0"]
    assert node.ctl_json("query", "doc", "--where", "owner starts_with 10", "--where",
                         'owner in ["1000", 9000]')["rows"][0]["id"] == "e1"


def test_the_spelling_of_a_condition_never_changes_its_rows(cluster):
    node, key = host(cluster, "memory"), UUID(int=0xAB << 120)
    store(node, e=Order("0", key=key, seen={key: 1}))
    assert ids(node, ("seen", "contains", str(key).upper()), ("key", "starts_with", "AB")) == ["e"]
    for condition in ("owner=-0", "owner>=a && owner<b"):
        assert "quote" in node.ctl("query", "doc", "--where", condition).stderr


def test_a_mistake_is_an_error_and_never_an_empty_result(cluster):
    node = host(cluster, "memory")
    store(node, e=Order(members=["ann"], hosts={"a.example": 2}, key=UUID(int=10)))
    for query, text in [
        ({"where": [["ownr", "=", "ann"]]}, "did you mean 'owner'"),
        ({"order_by": "address.zap"}, "did you mean 'address.zip'"),
        ({"where": [["xxxxxxxx", "=", 1]]}, "it has address, at"),
        ({"where": [["members", "=", "ann"]]}, "use `contains`"),
        ({"order_by": "members"}, "no order"), ({"where": [["address", "=", "x"]]}, "dot"),
        ({"where": [["count", ">", "many"]]}, "count is int"),
        ({"where": [["at", ">", "yesterday"]]}, "at is time"),
        ({"where": [["owner", "=", 1.10]]}, "quotes"),
        ({"where": [["stage", "=", "payed"]]}, "never"),
        ({"where": [["count", "starts_with", "1"]]}, "no text"),
        ({"where": [["owner", "in", "ann"]]}, "list"),
    ]:
        with pytest.raises(NoReply, match=text):
            rows(node, **query)
    for where in [("members", "contains", "ann"), ("hosts.a.example", "=", 2),
                  ("hosts", "contains", "a.example"), ("key", "=", str(UUID(int=10)).upper())]:
        assert ids(node, where) == ["e"], where


@pytest.mark.parametrize("declare", [shardbus.define, shardbus.host])
def test_integer_keys_come_back_as_integers(cluster, declare):
    node = host(cluster, "memory", declare)
    order = Order(sizes={38: 1, -2: 5}, hosts={"7": 1})
    store(node, e=order)
    assert [row.view for row in node.client.query("doc", view_type=Order)] == [order]
    (row,) = node.client.query("doc")
    assert set(row.view["sizes"]) == ({38, -2} if declare is shardbus.define else {"38", "-2"})


def test_an_undeclared_view_has_the_new_operators_too(cluster):
    node, _ = serve(cluster, "memory")
    put(node, {"a": {"tags": ["x", 5], "a.b": 1, "name": "Oslo"},
               "b": {"tags": "next", "a": {"b": 2}, "a.b": 3}, "c": {"tags": {"x": 1}}})
    assert ids(node, ("tags", "contains", "x")) == ["a", "b", "c"]
    assert ids(node, ("tags", "contains", 5)) == ids(node, ("name", "starts_with", "Os")) == ["a"]
    with pytest.raises(shardbus.InvalidArgument, match="quotes"):
        ids(node, ("name", "contains", 1.5))
    assert ids(node, ("a.b", "in", [1, 2])) == ["a", "b"]
    assert ids(node, ("name", "in", [None])) == ["b", "c"] and ids(node, ("name", "in", [])) == []


TEXTS = ["", "0", "007", "10", "9", "1e+3", "1000", "1.10", "1.1", "2027-03-01T12:00", "a", "é"]
VALUES = {
    "owner": lambda draw: draw.choice(TEXTS),
    "total": lambda draw: Decimal(draw.randint(-30, 30)) / draw.choice([1, 4, 10]),
    "count": lambda draw: draw.choice([-2**63, -1, 0, 9, 10, 2**53 + 1]),
    "day": lambda draw: date(2027, 2, 25) + timedelta(draw.randrange(9)),
    "at": lambda draw: datetime(2027, 3, 1, tzinfo=UTC) + timedelta(seconds=draw.randrange(9) / 4),
}
SIGNS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le,
         ">": operator.gt, ">=": operator.ge, "in": lambda value, among: value in among,
         "contains": operator.contains, "starts_with": str.startswith}


def draw_condition(draw):
    field = draw.choice([*VALUES, "members"])
    if field == "members":
        return field, "contains", draw.choice(TEXTS)
    sign = draw.choice(list(SIGNS)[:9 if field == "owner" else 7])
    values = [VALUES[field](draw) for _ in range(3)]
    return field, sign, values if sign == "in" else values[0]


def test_queries_agree_with_a_plain_model(cluster, url):
    node, draw = host(cluster, url), random.Random(62)
    orders = {f"e{n}": Order(**{field: make(draw) for field, make in VALUES.items()},
                             members=draw.sample(TEXTS, 4)) for n in range(60)}
    store(node, **orders)
    for _ in range(150):
        where = [draw_condition(draw) for _ in range(draw.randrange(3))]
        field, descending = draw.choice(list(VALUES)), draw.random() < 0.5
        limit = draw.choice([None, 1, 7])
        expected = sorted(((getattr(order, field), name) for name, order in orders.items()
                           if all(SIGNS[sign](getattr(order, one), value)
                                  for one, sign, value in where)), reverse=descending)
        assert ids(node, *where, order_by=field, descending=descending, limit=limit) == [
            name for _, name in expected[:limit]], (where, field, descending)


def export(nodes, between_pages):
    found, after = [], None
    for turn in range(1000):
        page = nodes[turn % len(nodes)].admin("query", {
            "type": "doc", "order_by": "count", "limit": 100, "after": after})
        found += [name.decode() for name, _ in page["rows"]]
        if (after := page["next"]) is None:
            break
        between_pages(found)
    return found


@pytest.mark.parametrize("declare, names", [(shardbus.define, "ab"), (shardbus.host, "a")])
def test_a_sorted_export_gives_each_changing_row_once(cluster, server, declare, names):
    url = server.new_database()
    nodes = [host(cluster, url, declare)]
    nodes += [cluster.add(name, "--store", url) for name in names[1:]]
    cluster.wait(types=["doc"], via=nodes[-1])
    orders = {f"e{n}": Order(count=n) for n in range(1200)}
    store(nodes[0], **orders)

    def disturb(found):
        store(nodes[0], **{name: Order(count=5000 + len(found)) for name in found[-10:]})
        for count in range(20):
            assert len(ids(nodes[0], ("count", ">", count), order_by="count", limit=1)) == 1

    assert export(nodes, disturb) == list(orders)


def test_a_lost_result_is_continued_only_if_no_row_is_repeated(cluster, tmp_path):
    node = host(cluster, f"sqlite:{tmp_path}/data.db")
    orders = {f"e{n}": Order(count=n) for n in range(150)}
    store(node, **orders)
    assert export([node], lambda found: node.restart()) == list(orders)
    cluster.worker(node, [order_type()])

    def move_a_row(found):
        store(node, e0=Order(count=999))
        node.restart()

    with pytest.raises(NoReply, match="start it again"):
        export([node], move_a_row)
