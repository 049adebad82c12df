"""The Java programs. In drivers/, Driver.java has the styles and Vocabulary.java the classes."""

import pathlib
import random

import packages
from packages import cached, language

from .generator import DRIVERS, Program, Style, combine, integers, nested, shape, wrap
from .rules import Conversion

RELEASES = ("0.2.0", "0.3.0")
STYLES = (
    Style("message", "0.2.0", "message", always=True),
    Style("state", "0.2.0", "state", always=True),
    Style("event", "0.2.0", "event"),
    Style("snapshot", "0.2.0", "event"),
    Style("strictState", "0.3.0", "state"),
    Style("strictEvent", "0.3.0", "event"),
)
CONVERSIONS = (
    # The program has asked for this loss with `transient` or an annotation.
    Conversion("hidden", "hidden", keeps_content=False),
    # 0.2.0: "A record is a MessagePack map" and "a BigDecimal is a string", which a receiver that
    # declares Object gets. Nothing says that a state may change in this way.
    Conversion("object", "map variant", places="message"),
    Conversion("BigDecimal UUID Stage Character", "String", places="message"),
    Conversion("Long Short Byte BigInteger", "Integer Long", places="message"),
    Conversion("set sortedSet array", "list", places="message"),
    # 0.3.0: a container without a comparator may change its kind in an event.
    Conversion("sortedSet", "set", places="message event"),
    Conversion("sortedMap", "map", places="message event"),
)
# Since 0.3.0, a member of a sealed type has its `$type` also where Object is declared.
ADOPTED = (Conversion("map", "variant"),)
LEAVES = (
    shape("Integer", "0", "Integer.MIN_VALUE", "(Integer) null"),
    shape("Short", "(short) 5"),
    shape("Character", "'a'"),
    shape("Double", "2.0", "-0.0", "Double.NaN"),
    shape("Float", "0.1f"),
    shape("String", '""', '"Zoë\\0"'),
    shape("byte[]", "new byte[] {-1}"),
    shape("int[]", "new int[] {1, 2}"),
    shape("BigDecimal", 'new BigDecimal("12.50")', 'new BigDecimal("1E+3")'),
    shape("BigInteger", "BigInteger.TEN", "BigInteger.TWO.pow(63)", "BigInteger.TWO.pow(70)"),
    shape("UUID", "new UUID(1, 7)"),
    shape("Date", "new Date(1800000000123L)"),
    shape("Instant", "Instant.ofEpochSecond(1800000000, 5)"),
    shape("Duration", "Duration.ofSeconds(90)"),
    shape("LocalDate", "LocalDate.of(2027, 3, 1)"),
    shape("java.net.URI", 'java.net.URI.create("urn:a%20b")'),
    shape("AtomicLong", "new AtomicLong(5)"),
    shape("StringBuilder", 'new StringBuilder("a")'),
    shape("Stage", "Stage.OPEN"),
    shape("Payment", 'new Card("4242")', "new Cash(5)"),
    shape("Animal", "new Animal()", "new Dog()"),
    shape("Set<String>", 'Set.of("a")', 'new TreeSet<>(Set.of("a", "b"))'),
    shape("SortedMap<Integer, String>", 'new TreeMap<>(Map.of(10, "a", 9, "b"))'),
    shape("Set<Stage>", "EnumSet.allOf(Stage.class)"),
)
# What a program keeps beside its data, in a field that it hides.
HELPERS = (shape("Map<String, Integer>", 'Map.of("a", 1)'), shape("Object", "new Object()"))
HIDING = [shape(f"{name}<$T>", "new $S().with($V)")
          for name in ("Ignored", "IgnoredByName", "IgnoredGetter", "Transient")]
OBJECT = shape("Object", "(Object) ($V)")
WRAPPERS = (
    OBJECT,
    shape("List<$T>", "Collections.<$T>nCopies(2, $V)", "new LinkedList<$T>()"),
    shape("Collection<$T>", "Collections.<$T>singletonList($V)"),
    shape("Optional<$T>", "Optional.<$T>ofNullable($V)"),
    *(shape(f"Map<{key}, $T>", f"Collections.<{key}, $T>singletonMap({value}, $V)")
      for key, value in (("String", '"a"'), ("Long", "7L"), ("Stage", "Stage.OPEN"))),
    *(shape(f"{name}<$T>", "new $S($V)") for name in ("Box", "Renamed", "NonEmpty", "Created")),
    shape("Bean<$T>", "new $S().with($V)"),
)
IMPORTS = ("java.math", "java.time", "java.util", "java.util.concurrent.atomic")


def programs(draw: random.Random, thorough: bool) -> list[Program]:
    leaves = [*LEAVES, shape("Long", *(f"{number}L" for number in integers(draw)))]
    anything = wrap(OBJECT, shape("", *(leaf.values[0] for leaf in leaves)))
    hidden = [wrap(outer, one) for outer in HIDING for one in HELPERS[:1 + thorough]]
    drawn = nested(draw, leaves + hidden, [*WRAPPERS, *HIDING], 5 if thorough else 1)
    return combine(draw, [*leaves, anything, *hidden, *drawn], STYLES, thorough)


def _source(batch: list[Program]) -> str:
    names = {one: f"S{number}" for number, (_, one) in enumerate(batch)}
    lines = [*(f"import {name}.*;" for name in IMPORTS), "class Programs extends Vocabulary {"]
    for (declared, values), name in names.items():
        made = ", ".join(f"new {name}({value})" for value in values)
        lines.append(f"record {name}({declared} value) {{ "
                     f"static Object[] values() {{ return new Object[] {{{made}}}; }} }}")
    listed = ",\n".join(f'new Driver<>("{style.name}", {names[one]}.class)' for style, one in batch)
    return "\n".join([*lines, "public static void main(String[] args) throws Exception {",
                      f"Driver.run(args, {listed});", "}}"])


def build(batch: list[Program], folder: pathlib.Path) -> dict[str, list]:
    """Compiles once, because Java links a method that an older release lacks only on its call."""
    (folder / "Programs.java").write_text(_source(batch), encoding="utf-8")
    files = [folder / "Programs.java", *sorted(DRIVERS.glob("*.java"))]
    paths = {version: packages.java(version) for version in (*RELEASES, packages.TODAY)}
    classes = cached("differential-java", files,
                     lambda into: packages.javac(paths[RELEASES[-1]], into, *files))
    return {version: ["java", *language("java").SHORT_LIVED, "-Dfile.encoding=UTF-8", "-cp",
                      f"{classes}:{path}", "Programs"] for version, path in paths.items()}
