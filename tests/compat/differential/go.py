"""The Go programs. In drivers/, driver.go has the styles and vocabulary.go the types."""

import functools
import pathlib
import random
import re
import shutil

import packages
from packages import cached, language, run

from .generator import DRIVERS, Program, Style, combine, integers, nested, shape, wrap
from .rules import Conversion

RELEASES = ("0.2.0", "0.3.0")
STYLES = (
    Style("message", "0.2.0", "message", always=True),
    Style("state", "0.2.0", "state", always=True),
    Style("event", "0.2.0", "event", always=True),
    Style("stateWithNew", "0.2.0", "state"),
    Style("snapshot", "0.2.0", "event"),
    Style("strictState", "0.3.0", "state"),
    Style("strictEvent", "0.3.0", "event"),
)
INTEGERS = "int int8 int16 int32 int64 uint uint8 uint16 uint32 uint64"
CONVERSIONS = (
    # 0.2.0: "A struct inside an any is loaded as a map, and a time.Time in the local zone."
    Conversion("struct", "map"),
    Conversion("zone", "zone", keeps_content=False),
    # 0.2.0: "Decoded into any, an integer has the width of its encoding", and the other values
    # in an `any` "are MessagePack", which has no names for types.
    Conversion(INTEGERS, INTEGERS),
    Conversion("slice array", "slice"),
    Conversion("map", "map"),
    Conversion("string", "string"),
    Conversion("nil", "nil"),
    # The program has asked for these losses with the tags "-" and "omitempty".
    Conversion("hidden", "hidden", keeps_content=False),
    Conversion("omitted", "omitted", keeps_content=False),
)
ADOPTED = (
    # 0.3.0: "A field that is not stored keeps its value from New".
    Conversion("hidden", "hidden", "0.2.0", "stateWithNew", keeps_content=False),
    # 0.3.0: an omitted field in a state from 0.2.0 "is empty, whatever New gives it". A map from
    # New is emptied but not nil, and programs for that release may write to it.
    Conversion("omitted", "omitted", "0.2.0", "stateWithNew", keeps_content=False,
               as_released=True),
)
LEAVES = (
    shape("uint64", "uint64(math.MaxUint64)"),
    shape("float64", "2.0", "math.NaN()", "math.Copysign(0, -1)"),
    shape("float32", "float32(0.1)"),
    shape("string", '""', '"Zoë\\x00"', '"\\xff"'),
    shape("Stage", 'Stage("open")'),
    shape("[]byte", "[]byte(nil)", "[]byte{}", "[]byte{255}"),
    shape("[]string", "[]string(nil)", "[]string{}", '[]string{"a"}'),
    shape("map[string]struct{}", 'map[string]struct{}{"a": {}}'),
    shape("time.Time", "time.Time{}", "time.Unix(1800000000, 5)", "time.Unix(1800000000, 0).UTC()",
          'time.Unix(1800000000, 0).In(time.FixedZone("CET", 3600))'),
    shape("time.Duration", "90 * time.Second"),
    shape("url.URL", '*must(url.Parse("https://ann@example.com/a?b=c"))',
          '*must(url.Parse("https://example.com/a b"))', 'url.URL{Path: "/a b", Fragment: "c d"}'),
    shape("net.IP", "net.IPv4(192, 0, 2, 1)", "net.IP{192, 0, 2, 1}"),
    shape("*big.Int", "big.NewInt(0)", "new(big.Int).Lsh(big.NewInt(1), 70)"),
    shape("*big.Float", "big.NewFloat(1.5)"),
    shape("*big.Rat", "big.NewRat(2, 6)"),
    shape("json.RawMessage", "json.RawMessage(`[1]`)"),
    shape("Card", 'Card{"4242", 5}'),
    shape("Embedding", 'Embedding{Card{"4242", 5}, true}'),
    shape("Lossy", "Lossy{1, 0}", "Lossy{1, 2}"),
)
# What a program keeps beside its data, in a field that it hides.
HELPERS = (
    shape("*log.Logger", "(*log.Logger)(nil)", "log.Default()"),
    shape("string", '"secret"'),
    shape("any", "log.Default()", 'Card{"4242", 5}', "func() {}"),
    shape("io.Writer", "io.Discard"),
    shape("func()", "func() {}"),
    shape("*sync.Mutex", "new(sync.Mutex)"),
    shape("map[string]chan int", 'map[string]chan int{"a": nil}'),
    shape("*Ring", "newRing()"),
)
HIDING = [shape(f'struct{{ N int; F $T `{tag}:"-"` }}', "$S{1, $V}") for tag in ("json", "msgpack")]
ANY = shape("any", "any($V)")
WRAPPERS = (
    ANY,
    shape("*$T", "pointer[$T]($V)", "($S)(nil)"),
    shape("[]$T", "$S{$V, $V}", "$S{}"),
    shape("[1]$T", "$S{$V}"),
    shape("map[string]$T", '$S{"a": $V}', "$S(nil)"),
    shape("map[int]$T", "$S{7: $V}"),
    shape("map[string]any", '$S{"a": $V}'),
    *(shape(f"struct{{ F $T `{tag}` }}", "$S{$V}")
      for tag in ('json:"f"', 'json:"f,omitempty"', 'msgpack:"f,omitempty"',
                  'json:"-" msgpack:"f"')),
)
IMPORTS = ("encoding/json", "io", "log", "math", "math/big", "net", "net/url", "sync", "time")


def programs(draw: random.Random, thorough: bool) -> list[Program]:
    leaves = [*LEAVES, shape("int", *map(str, integers(draw)))]
    anything = wrap(ANY, shape("", *(value for leaf in leaves for value in leaf.values)))
    hidden = [wrap(outer, one) for outer in HIDING[:1 + thorough] for one in HELPERS]
    drawn = nested(draw, leaves * 2 + hidden, [*WRAPPERS, *HIDING], 5 if thorough else 1)
    return combine(draw, [*leaves, anything, *hidden, *drawn], STYLES, thorough)


def _source(batch: list[Program]) -> str:
    body = "".join(f'declare("{style.name}", func() []{declared} '
                   f'{{ return []{declared}{{{", ".join(values)}}} }}),\n'
                   for style, (declared, values) in batch)
    imports = "".join(f'import "{path}"\n' for path in IMPORTS
                      if re.search(rf"\b{path.split('/')[-1]}\.", body))
    return f"package main\n{imports}var programs = []program{{\n{body}}}\n"


def build(batch: list[Program], folder: pathlib.Path) -> dict[str, list]:
    tools = language("go")
    (folder / "programs.go").write_text(_source(batch))
    files = [folder / "programs.go", *sorted([*DRIVERS.glob("*.go"), *tools.HERE.glob("go.*")])]

    def compile_with(package: pathlib.Path, into: pathlib.Path) -> None:
        for file in files:
            shutil.copy(file, into)
        run("go", "mod", "edit", "-replace", f"shardbus={package}", cwd=into)
        run("go", "build", *tools.QUICK_FLAGS, "-buildvcs=false", "-o", "driver", cwd=into,
            env=tools.QUICK)

    sources = {version: packages.source("go", version) for version in (*RELEASES, packages.TODAY)}
    return {version: [cached("differential-go", [package, *files],
                             functools.partial(compile_with, package)) / "driver"]
            for version, package in sources.items()}
