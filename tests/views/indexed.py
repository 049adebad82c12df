"""Orders with and without indexes, and a plain model of their queries."""

import dataclasses
import operator
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import shardbus
from daemons import PATIENCE
from waiting import wait_until

INDEXES = [("owner", "created"), ("total",), ("count", "owner", "total"), ("owner",)]
START = datetime(2027, 3, 1, tzinfo=UTC)


@dataclasses.dataclass
class Order:
    owner: str = ""
    created: datetime | None = None
    total: Decimal = Decimal(0)
    count: int | None = None
    note: str = ""


def order_type(name="doc", indexes=INDEXES, **options):
    @shardbus.define(name, shards=7, indexes=indexes, **{"view": True, **options})
    class Orders:
        state: Order

        def __init__(self, ctx):
            self.ctx, self.state = ctx, Order()

        def put(self, order: Order | None):
            if order is None:
                self.ctx.erase()
            else:
                self.state = order

        def view(self) -> Order:
            return self.state

    return Orders


def write(node, orders, name="doc"):
    """Takes pairs of an id and its order, or None to erase it."""
    for ask in [node.client.entity(name, key).ask_future("put", {"order": order}, PATIENCE)
                for key, order in orders]:
        ask.result()


def ask_query(node, **query):
    return node.client.entity("$node", "").ask("query", {"type": "doc", **query}, PATIENCE)


def explain(node, limit=5, **query):
    return ask_query(node, explain=True, limit=limit, **query)


def paged(node, **query):
    page = {}
    while page.get("next", True):
        page = ask_query(node, after=page.get("next"), **query)
        yield from ((key.decode(), view) for key, view in page["rows"])


def agreed_rows(node, query):
    found = list(paged(node, **query))
    assert found == list(paged(node, **{**query, "type": "plain", "limit": 1000})), query
    return found


def wait_for(node, *indexes):
    def is_used(*fields):
        where = [(field, "=", None) for field in fields[:-1]]
        return explain(node, where=where, order_by=fields[-1])["index"] == list(fields)

    wait_until(lambda: all(is_used(*one) for one in indexes), "the indexes are built", PATIENCE)


TEXTS = ["", "0", "10", "9", "1e+3", "1000", 'a","owner":"', "a", "a\x01", "ab", "é"]
VALUES = {
    "owner": lambda draw: draw.choice(TEXTS),
    "created": lambda draw: draw.choice([None, *(START + timedelta(n / 7) for n in range(6))]),
    "total": lambda draw: Decimal(draw.randint(-12, 12)) / draw.choice([1, 4, 10]),
    "count": lambda draw: draw.choice([None, -2**63, 0, 10, 2**53 + 1]),
    "note": lambda draw: draw.choice(TEXTS),
}
SIGNS = {"=": operator.eq, "!=": operator.ne, "in": lambda value, among: value in among,
         "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge,
         "contains": operator.contains, "starts_with": str.startswith}


def draw_query(draw, values, indexes):
    """Most follow an index for some of its fields."""
    *heads, last = draw.choice(indexes)
    signs = [(field, draw.choice(["=", "=", "in"])) for field in heads if draw.random() < 0.85]
    signs += [(draw.choice([last, last, *values]), draw.choice(["=", *SIGNS]))
              for _ in range(draw.randrange(3))]
    where = []
    for field, sign in signs:
        value = values[field](draw)
        if sign == "in":
            value = [values[field](draw) for _ in range(draw.randrange(5))]
        elif value is None or (sign[0].isalpha() and not isinstance(value, str)):
            sign = draw.choice(["=", "!="])
        where.append((field, sign, value))
    return {"where": where, "order_by": draw.choice([last, last, None, draw.choice(list(values))]),
            "descending": draw.random() < 0.5, "limit": draw.choice([2, 7, 25, 1000])}


def holds(value, sign, operand):
    return (value is not None or sign in ("=", "!=", "in")) and SIGNS[sign](value, operand)


class Model:
    """Writes the same orders to the types `doc` and `plain`, and compares their queries."""

    def __init__(self, node, draw, size=80):
        self.node, self.draw, self.size, self.orders = node, draw, size, {}

    def change(self, count):
        draw, changes = self.draw, []
        for _ in range(count):
            key = changes[-1][0] if changes and draw.random() < 0.3 else (
                f"e{draw.randrange(self.size)}")
            fields = draw.sample(list(VALUES), draw.choice([1, 1, 2]) if key in self.orders else 5)
            self.orders[key] = dataclasses.replace(
                self.orders.get(key, Order()), **{field: VALUES[field](draw) for field in fields})
            if draw.random() < 0.1:
                del self.orders[key]
            changes.append((key, self.orders.get(key)))
        for name in ("doc", "plain"):
            write(self.node, changes, name)

    def expected(self, where, order_by, descending, **_):
        found = {key: getattr(order, order_by) if order_by else key
                 for key, order in sorted(self.orders.items())
                 if all(holds(getattr(order, field), *test) for field, *test in where)}
        step = -1 if descending else 1
        known = sorted((key for key in found if found[key] is not None), key=found.get)
        return known[::step] + [key for key in found if found[key] is None][::step]

    def check(self, count):
        """Returns how many of the queries used an index."""
        used = 0
        for _ in range(count):
            query = draw_query(self.draw, VALUES, INDEXES)
            found = agreed_rows(self.node, query)
            assert [key for key, _ in found] == self.expected(**query), query
            used += explain(self.node, **query)["index"] is not None
        return used
