"""The Python programs. In drivers/, driver.py has the styles and vocabulary.py the classes."""

import json
import pathlib
import random
import sys

import packages

from .generator import DRIVERS, Program, Style, combine, integers, nested, shape
from .rules import Conversion

RELEASES = ("0.1.0", "0.2.0", "0.3.0")
MESSAGE = Style("message", "0.1.0", "message", always=True)
STYLES = (
    MESSAGE,
    Style("assigning_load", "0.2.0", "state", always=True),
    Style("annotated_load", "0.2.0", "state"),
    Style("rebuilding_load", "0.2.0", "state"),
    Style("plain_event", "0.2.0", "event"),
    Style("record_event", "0.2.0", "event"),
    Style("snapshot", "0.2.0", "event"),
    Style("message_without_context", "0.3.0", "message"),
    Style("validated_message", "0.3.0", "message"),
    Style("strict_load", "0.3.0", "state"),
    Style("declared_state", "0.3.0", "state"),
    Style("declared_event", "0.3.0", "event"),
)
CONVERSIONS = (
    # 0.2.0: "A dataclass is sent as a map of its fields, an enum as its value, and a tuple or set
    # as a list", and stored values without an annotation "arrive as plain values".
    Conversion("tuple set frozenset", "list"),
    Conversion("record", "dict"),
    Conversion("enum", "int str"),
    # These compare equal to their plain form.
    Conversion("OrderedDict", "dict"),
    Conversion("bytearray", "bytes"),
    Conversion("Name", "str"),
    Conversion("Counter defaultdict", "dict", places="message"),
    # 0.3.0: "Where nothing is declared, a receiver gets the plain form".
    Conversion("Decimal UUID date time datetime", "str", "0.3.0", "message"),
    Conversion("datetime", "Timestamp", "0.3.0", "message"),
    Conversion("timedelta", "int", "0.3.0", "message"),
    Conversion("deque", "list", "0.3.0", "message"),
    Conversion("record", "variant", "0.3.0"),
)
ADOPTED = (
    # 0.3.0 adds `$type` to a record in a union "if the members could be confused".
    Conversion("dict", "variant", "0.2.0"),
    # 0.3.0 rebuilds the fields of a TypedDict. Two unnamed records with the same fields have the
    # same bytes, so both become the first member of their union.
    Conversion("dict", "record", "0.2.0", "message", as_released=True),
)
# A union of one of each has two members that may share a form on the wire.
PLAIN = (
    shape("int", "0", "90"),
    shape("float", "1.5", "90"),
    shape("str", "'open'", "'12.50'", "'2027-03-01'", "str(UUID(int=7))"),
)
RICH = (
    shape("timedelta", "timedelta(seconds=90)"),
    shape("Decimal", "Decimal('12.50')"),
    shape("UUID", "UUID(int=7)"),
    shape("date", "date(2027, 3, 1)"),
    shape("datetime", "datetime(2027, 3, 1, tzinfo=timezone.utc)", "datetime(2027, 3, 1, 19)"),
    shape("Level", "Level.HIGH"),
    shape("Stage", "Stage.OPEN"),
)
LEAVES = (
    *RICH,
    shape("bool", "True"),
    shape("float", "2.0", "-0.0", "float('inf')", "float('nan')", "3"),
    shape("str", "''", "'Zo\\u00eb\\0'", "Name('ann')"),
    shape("bytes", "b''", "b'\\xff' * 16", "bytearray(b'ab')"),
    shape("time", "time(19, 30)"),
    shape("Colour", "Colour.RED"),
    shape("Access", "Access.READ | Access.WRITE"),
    shape("int", "True", "Level.HIGH", "2**64 - 1"),
    shape("Literal['a', 1]", "'a'", "1"),
    shape("tuple", "()", "('deposit', 5)"),
    shape("Point", "Point(1, 2)"),
    shape("set[int]", "set()", "{1, 2}"),
    shape("frozenset[str]", "frozenset('a')"),
    shape("dict", "{}", "{1: 'a', None: 2}", "{(1, 2): 3}", "{'$type': 'Card'}", "{Level.HIGH: 1}"),
    shape("Counter[str]", "Counter('aab')"),
    shape("defaultdict[str, int]", "defaultdict(int, a=1)"),
    shape("Card", "Card('4242')", "GoldCard('4242')"),
    shape("Derived", "Derived(2)"),
    shape("Row", "{'name': 'tea'}", "{'name': 'tea', 'amount': 2}"),
    shape("Union[Card, Cash]", "Card('4242')", "Cash(5)"),
    shape("Union[Cash, Refund]", "Cash(5)", "Refund(5)"),
    shape("Union[Cash, dict]", "Cash(5)", "{'other': 1}"),
)
WRAPPERS = (
    shape("Any", "$V"),
    shape("Optional[$T]", "$V", "None"),
    shape("Annotated[$T, 'note']", "$V"),
    shape("list[$T]", "[$V, $V]", "[]"),
    shape("Sequence[$T]", "[$V]", "($V,)"),
    shape("tuple[str, $T]", "('a', $V)"),
    shape("tuple[$T, ...]", "($V,)"),
    shape("deque[$T]", "deque([$V])"),
    shape("dict[str, $T]", "{'b': $V, 'a': $V}"),
    shape("Mapping[int, $T]", "{7: $V}", "OrderedDict({7: $V})"),
    shape("record($T)", "$S($V)"),
    shape("record($T, frozen=True)", "$S($V)"),
    shape("typed_dict($T)", "{'value': $V}"),
)


def programs(draw: random.Random, thorough: bool) -> list[Program]:
    leaves = [*LEAVES, shape("int", *map(str, integers(draw)))]
    # They get only plain values: where both members have one form, only one of them can arrive.
    unions = [shape(f"Union[{first.declared}, {second.declared}]", *plain.values)
              for rich in RICH for plain in PLAIN
              for first, second in [(rich, plain), (plain, rich)][:1 + thorough]]
    shapes = leaves + nested(draw, leaves * 2 + unions, WRAPPERS, 6 if thorough else 1)
    if thorough:
        return combine(draw, shapes + unions, STYLES, thorough)
    return combine(draw, shapes, STYLES, thorough) + [Program(MESSAGE, one) for one in unions]


def build(batch: list[Program], folder: pathlib.Path) -> dict[str, list]:
    listing = folder / "programs.json"
    listing.write_text(json.dumps([[style.name, *one] for style, one in batch]))
    return {version: ["env", f"PYTHONPATH={packages.source('python', version)}", sys.executable,
                      DRIVERS / "driver.py", listing] for version in (*RELEASES, packages.TODAY)}
