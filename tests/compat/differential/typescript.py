"""The TypeScript programs, without their erased types. drivers/driver.mjs has the styles."""

import pathlib
import random
import shutil

import packages

from .generator import DRIVERS, Program, Style, combine, integers, nested, shape
from .rules import Conversion

RELEASES = ("0.2.0", "0.3.0")
STYLES = (
    Style("message", "0.2.0", "message", always=True),
    Style("field", "0.2.0", "state", always=True),
    Style("item", "0.2.0", "state", always=True),
    Style("initialField", "0.2.0", "state"),
    Style("wholeState", "0.2.0", "state"),
    Style("saveAndLoad", "0.2.0", "state"),
    Style("event", "0.2.0", "event"),
    Style("snapshot", "0.2.0", "event"),
    Style("shapedMessage", "0.3.0", "message"),
    Style("strictState", "0.3.0", "state"),
    Style("shapedState", "0.3.0", "state"),
    Style("shapedEvent", "0.3.0", "event"),
)
CONVERSIONS = (
    # 0.2.0: integers "arrive as number while that is safe and as bigint beyond, whichever was
    # sent", and "a Buffer arrives, or is loaded, as a plain Uint8Array".
    Conversion("bigint", "number"),
    Conversion("number", "bigint"),
    Conversion("Buffer", "Uint8Array"),
    # 0.2.0: "Values are MessagePack", which has one empty value and one kind of object, and "a
    # whole number is sent as an integer".
    Conversion("undefined hole", "null"),
    Conversion("bare", "Object"),
    Conversion("negativeZero", "number"),
    # 0.3.0: these arrive "as plain data" in a message, and "in their plain form" in an event.
    Conversion("Money getter Map", "Object", places="message event"),
    Conversion("Stack Set", "Array", places="message event"),
)
# 0.3.0: "A field that starts as a bigint, a Buffer or an object without a prototype may come back
# as that type after it was given the same content in another".
ADOPTED = (Conversion("number", "bigint"), Conversion("Uint8Array", "Buffer"),
           Conversion("Object", "bare"))
LEAVES = (
    shape("false", "true"),
    shape("0", "0", "-0", "0.1", "2 ** 53", "1e300"),
    shape("shape.float", "NaN", "-Infinity", "2"),
    shape("0n", "0n", "2n ** 64n - 1n", "2n ** 64n"),
    shape("''", "''", "'Zo\\u00eb\\0'", "'\\ud800'", "'\\ufeffa'", "'x'.repeat(300)"),
    shape("new Date(0)", "new Date(1800000000123)", "new Date(-1)", "new Date(NaN)"),
    shape("Buffer.of()", "Buffer.of(1, 255)", "Buffer.alloc(70000)"),
    shape("new Uint8Array()", "Uint8Array.of(1)", "Buffer.of(1)"),
    shape("shape.optional(0)", "undefined", "1"),
    shape("shape.nullable('')", "null", "'a'"),
    shape("shape.list(shape.optional(0))", "[]", "new Array(3)", "[1, , 2]", "[undefined]"),
    shape("shape.list('')", "Stack.of('a')", "'ab'.match(/a/)", "Object.freeze(['a'])"),
    shape("{ cents: 0 }", "{ cents: 5 }", "new Money(5)", "{ get cents() { return 5; } }"),
    shape("shape.dictionary(0)", "{}", "{ 7: 1, b: 2, a: 3 }", "{ constructor: 1, $type: 2 }"),
    shape("shape.any", "0", "'a'", "[1]", "{ a: 1 }", "null", "5n", "Float64Array.of(1)"),
    shape("shape.any", "0n", "5", "1.5", "'a'", "null"),
    shape("shape.any", "new Date(0)", "5", "'2027-03-01T00:00:00Z'", "null"),
    shape("shape.set(0)", "new Set([2, 1])"),
    shape("shape.enum('open', 'paid')", "'paid'"),
)
WRAPPERS = (
    shape("shape.list($T)", "[$V, $V]"),
    shape("shape.tuple('', $T)", "['a', $V]"),
    shape("{ inner: $T }", "{ inner: $V }"),
    shape("shape.dictionary($T)", "{ 1: $V }", "Object.assign(Object.create(null), { a: $V })"),
    shape("shape.nullable($T)", "$V", "null"),
    shape("shape.map('', $T)", "new Map([['a', $V]])"),
    shape("shape.variant({ Held: { inner: $T } })", "{ $type: 'Held', inner: $V }"),
)


def programs(draw: random.Random, thorough: bool) -> list[Program]:
    leaves = [*LEAVES, shape("0", *map(str, integers(draw))),
              shape("0n", *(f"{number}n" for number in integers(draw)))]
    shapes = leaves + nested(draw, leaves, WRAPPERS, 11 if thorough else 2)
    return combine(draw, shapes, STYLES, thorough)


def build(batch: list[Program], folder: pathlib.Path) -> dict[str, list]:
    lines = [f"['{style.name}', () => ({declared}), "
             f"[{', '.join(f'() => ({value})' for value in values)}]],"
             for style, (declared, values) in batch]
    source = "\n".join(["import { main, Money, shape, Stack } from './driver.mjs';",
                        "await main([", *lines, "]);"])
    commands = {}
    for version in (*RELEASES, packages.TODAY):
        project = folder / version
        (project / "node_modules").mkdir(parents=True)
        (project / "node_modules/shardbus").symlink_to(packages.typescript(version))
        shutil.copy(DRIVERS / "driver.mjs", project)
        (project / "programs.mjs").write_text(source)
        commands[version] = ["node", "--no-opt", project / "programs.mjs"]
    return commands
