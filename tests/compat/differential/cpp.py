"""The C++ programs. drivers/driver.hpp has the styles and the structs."""

import os
import pathlib
import random

import released
from packages import TODAY, run
from v0_1.harness import BIN

from .generator import DRIVERS, Program, Style, combine, integers, nested, shape

RELEASES = ("0.3.0",)
STYLES = (
    Style("message", "0.3.0", "message"),
    Style("save_and_load", "0.3.0", "state"),
    Style("declared_state", "0.3.0", "state"),
    Style("event", "0.3.0", "event"),
    Style("snapshot", "0.3.0", "event"),
)
CONVERSIONS = ADOPTED = ()
LEAVES = (
    shape("double", "2.0", "0.1"),
    shape("std::string", "std::string()", 'std::string("\\xff")'),
    shape("std::vector<unsigned char>", "std::vector<unsigned char>{255}"),
    shape("std::unordered_set<int>", "std::unordered_set<int>{3, 1, 2}"),
    shape("std::chrono::seconds", "std::chrono::seconds(90)"),
    shape("std::chrono::sys_seconds", "std::chrono::sys_seconds(std::chrono::seconds(-1))"),
    shape("shardbus::Decimal", "shardbus::Decimal(1250, 2)"),
)
WRAPPERS = (
    shape("std::vector<$T>", "$S(2, $V)", "$S()"),
    shape("std::optional<$T>", "$S($V)", "$S()"),
    shape("std::pair<int, $T>", "$S(1, $V)"),
    shape("std::map<int, $T>", "$S{{7, $V}}"),
    shape("std::unordered_map<std::string, $T>", '$S{{"a", $V}, {"b", $V}}'),
    shape("std::variant<bool, Named<$T>>", "$S(Named<$T>{$V})", "$S(true)"),
    shape("Named<$T>", "$S{$V}"),
    shape("Positional<$T>", "$S{$V}"),
)


def programs(draw: random.Random, thorough: bool) -> list[Program]:
    leaves = [*LEAVES, shape("long", *(f"{number}L" for number in integers(draw)))]
    return combine(draw, [leaves[-1], *nested(draw, leaves, WRAPPERS, 1)], STYLES, thorough)


def build(batch: list[Program], folder: pathlib.Path) -> dict[str, list]:
    lines = [f'driver.add<{declared}>("{style.name}", {{{", ".join(values)}}});'
             for style, (declared, values) in batch]
    (folder / "programs.cpp").write_text("\n".join([
        '#include "driver.hpp"', "int main(int argc, char** argv) {", "Driver driver(argv[1]);",
        *lines, "driver.run({argv + 4, argv + argc});", "}"]))
    trees = {one: (released.source(one), released.shardbusd(one).parents[1]) for one in RELEASES}
    trees[TODAY] = released.ROOT, BIN.parent
    for version, (source, built) in trees.items():
        run(os.environ.get("CXX", "c++"), "-std=c++20", "-DMSGPACK_NO_BOOST", f"-I{DRIVERS}",
            f"-I{source}/include", folder / "programs.cpp", f"-L{built}/lib", "-lshardbus",
            f"-Wl,-rpath,{built}/lib", "-o", folder / version)
    return {version: [folder / version, f"sqlite:{folder}/data.db"] for version in trees}
