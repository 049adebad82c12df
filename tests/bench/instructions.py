#!/usr/bin/env python3
"""Instructions per ask on each path of bench_path, counted by callgrind: see --help."""

import argparse
import json
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
RECORD = HERE / "instructions.json"
MEASURED = "shardbus::bench::measured*"
# path, window, asks: enough that neither start nor end counts
CASES = [
    ("smart", 1024, 20480),
    ("smart", 64, 12800),
    ("smart", 1, 2000),
    ("any", 1024, 20480),
    ("any", 64, 12800),
    ("local", 1024, 20480),
    ("durable", 1024, 10240),
    ("worker", 1024, 10240),
    ("durable-worker", 1024, 10240),
]
GROWTH_MAX = 0.03
REMEMBERED = [CASES[0], CASES[5]]
REMEMBER_COST_MAX = 0.02
SKIPPED = 77


def toolchain(program):
    """What the number of instructions depends on, besides our code."""
    comment = subprocess.check_output(["readelf", "-p", ".comment", program], text=True)
    compilers = sorted(set(re.findall(r"(GCC|clang)(?:: \(.*?\)| version) (\d+)", comment)))
    return " ".join([platform.machine(), *(" ".join(compiler) for compiler in compilers)])


def count(program, path, window, asks, *flags):
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run(
            ["valgrind", "--tool=callgrind", "--collect-atstart=no",
             f"--toggle-collect={MEASURED}", f"--callgrind-out-file={folder}/out",
             program, "--path", path, "--window", str(window), "--asks", str(asks), *flags],
            capture_output=True, text=True, check=False)
    found = re.search(r"Collected : (\d+)", done.stderr)
    if done.returncode != 0 or found is None:
        sys.exit(f"{path}, window {window}: code {done.returncode}\n{done.stderr}")
    return round(int(found[1]) / (asks + 2 * window))  # the program warms up with two windows


def compare(counted, recorded):
    grown = []
    for name, now in counted.items():
        before = recorded.get(name)
        change = f"{100 * (now - before) / before:+.1f}%" if before else "new"
        print(f"{name:19} {now:6} instructions per ask  {change}", flush=True)
        if before is None or now > before * (1 + GROWTH_MAX):
            grown.append(f"{name}: {now}, and {before} are on record")
    return grown


def remembering_is_cheap(program, counted):
    costs = []
    for path, window, asks in REMEMBERED:
        name = f"{path} {window}"
        now = count(program, path, window, asks, "--remember")
        costs.append(now / counted[name] - 1)
        print(f"{name:19} {now:6} with remembering      {costs[-1]:+.1%} "
              f"(at most {REMEMBER_COST_MAX:+.0%})", flush=True)
    return max(costs) <= REMEMBER_COST_MAX


def main():
    parser = argparse.ArgumentParser(
        description="Counts the instructions of our own code per ask (user space, no sockets) "
                    "and compares them with instructions.json beside this script.",
        epilog=f"Exit code: 0 nothing grew by more than {GROWTH_MAX:.0%}, 1 something did, "
               f"or valgrind is missing, {SKIPPED} another compiler or architecture is on record.")
    parser.add_argument("program", help="bench_path of a release build")
    parser.add_argument("--record", action="store_true", help="write instructions.json anew")
    options = parser.parse_args()
    if shutil.which("valgrind") is None:
        sys.exit("valgrind is not installed; `tests/run --full bench` installs it")
    tools = toolchain(options.program)
    recorded = json.loads(RECORD.read_text(encoding="utf-8")) if RECORD.exists() else {}
    if not options.record and recorded.get("toolchain") != tools:
        print(f"note: bench.instructions is skipped: recorded with {recorded.get('toolchain')}, "
              f"and this is {tools}; run it with --record on an unchanged tree")
        return SKIPPED
    counted = {f"{path} {window}": count(options.program, path, window, asks)
               for path, window, asks in CASES}
    grown = compare(counted, recorded.get("instructions", {}))
    if options.record:
        text = json.dumps({"toolchain": tools, "instructions": counted}, indent=2)
        RECORD.write_text(text + "\n", encoding="utf-8")
        return 0
    for line in grown:
        print(f"grew: {line}; if that is worth it, run this with --record")
    return 0 if remembering_is_cheap(options.program, counted) and not grown else 1


if __name__ == "__main__":
    sys.exit(main())
