"""Searches every state of one scenario of close.pml, and prints the steps to any fault."""

import argparse
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

SOURCES = {path.name: path.read_text() for path in Path(__file__).parent.glob("*.pml")}
STEPS = sorted(set(re.findall(r"WITH(?:OUT)?\(([A-Z_]+)\)", "".join(SOURCES.values()))))
NOBODY = 7


@dataclass(frozen=True)
class Scenario:
    """Nodes are the letters from A on. Each event may happen at any time."""

    owners: str  # the shard's owners, in order
    leavers: str
    addresses: str = ""  # the client starts at the first and may change to any other
    calls: int = 2
    ask: int = 0  # which call is the slow ask, from 1; the others are tells
    gated: bool = False  # the reply waits until the last call has been handled
    smart: bool = False  # the client routes directly
    teller: str = ""  # a handler on this node sends the calls, in place of the client
    victim: str = ""  # the first owner, a node that never owns, or "client"

    def constants(self) -> dict[str, int]:
        names = sorted(set(self.owners + self.leavers + self.addresses))
        index = {name: at for at, name in enumerate([*names, "client"])} | {"": NOBODY}

        def mask(nodes: str) -> int:
            return sum(1 << index[name] for name in set(nodes))

        return {
            "NODES": len(names), "MOVES": len(self.owners) - 1, "LEAVERS": mask(self.leavers),
            "OWNERS": sum(index[name] << 4 * at for at, name in enumerate(self.owners)),
            "LATER": sum(mask(self.owners[at:]) << 4 * at for at in range(len(self.owners))),
            "ADDRESSES": mask(self.addresses), "FIRST": index[self.addresses[:1] or "A"],
            "CALLS": self.calls, "ASK": self.ask, "GATED": self.gated, "SMART": self.smart,
            "TELLER": index[self.teller], "VICTIM": index[self.victim], "CAPACITY": self.calls + 6}


SCENARIOS = {
    "owner_leaves": Scenario("AB", "A", "AB", calls=3, ask=2),
    "owner_of_smart_client_leaves": Scenario("AB", "A", "AB", calls=3, ask=2, smart=True),
    "proxy_leaves": Scenario("BC", "A", "ABC", calls=3, ask=1, gated=True),
    "remote_owner_leaves": Scenario("AB", "A", "C", calls=3, ask=1),
    "shard_returns_to_leaver": Scenario("ABAB", "A", "AB", smart=True),
    "forwarder_bypasses_leaver": Scenario("BAC", "A", "B", smart=True),
    "proxy_and_owner_leave": Scenario("BC", "AB", "ABC", ask=1),
    "two_owners_leave": Scenario("ABC", "AB", "AC"),
    "two_remote_owners_leave": Scenario("ABC", "AB", "C", ask=1),
    "forwarder_bypasses_two": Scenario("CABD", "AB", "C", calls=1, smart=True),
    "handler_tells_while_two_leave": Scenario("CBC", "AB", teller="A"),
    "leaver_crashes": Scenario("AB", "A", "AC", ask=1, victim="A"),
    "peer_crashes": Scenario("BC", "A", "AC", ask=1, victim="B"),
    "client_crashes": Scenario("AB", "A", "AB", ask=1, victim="client"),
}


class IncompleteSearchError(Exception):
    """The search proves nothing, because it ended early or left the bounds of the model."""


@dataclass(frozen=True)
class Result:
    fault: str | None
    states: int
    trail: str = ""


def search(scenario: Scenario, without: str | None = None, depth: int = 10_000) -> Result:
    constants = scenario.constants() | {f"REMOVED_{step}": step == without for step in STEPS}
    with tempfile.TemporaryDirectory() as folder:
        def run(command: str, check: bool = True) -> str:
            done = subprocess.run(command.split(), cwd=folder, text=True, capture_output=True,
                                  check=False)
            if check and done.returncode != 0:
                raise IncompleteSearchError(f"{command} failed:\n{done.stdout}{done.stderr}")
            return done.stdout

        for name, text in SOURCES.items():
            Path(folder, name).write_text(text)
        Path(folder, "main.pml").write_text(
            "".join(f"#define {name} {value:d}\n" for name, value in constants.items())
            + '#include "close.pml"\n')
        run("spin -a main.pml")
        large = len(scenario.leavers) > 1 and not without  # otherwise optimising takes longer
        run(f"cc -w -O{large:d} -DNP -DNOFAIR -DNOREDUCE -DCOLLAPSE -DMEMLIM=2000 -DVECTORSZ=4096 "
            "-o pan pan.c")
        # No state counts as progress, so -l reports any endless run.
        report = run(f"./pan -l -n -w22 -m{depth}")
        stored = re.search(r"(\S+) states, stored", report)
        states = int(float(stored[1])) if stored else 0
        if found := re.search(r"violated +!\((lost|repeated|reordered|ask_failed|stuck)\)"
                              r"|pan:1: (non-progress cycle)", report):
            trail = re.findall(r"(?m)^\d (?:->|ends).*\n", run("./pan -S", check=False))
            return Result(found[1] or found[2], states, "".join(trail))
        if "errors: 0" not in report or re.search("too small|not completed|MEMLIM", report):
            raise IncompleteSearchError(report)
        return Result(None, states)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", choices=SCENARIOS)
    parser.add_argument("--without", choices=STEPS, help="a step of the protocol to remove")
    options = parser.parse_args()
    result = search(SCENARIOS[options.scenario], options.without)
    print(f"{result.trail}{result.fault or 'no fault'} in {result.states:,} states")
    return 1 if result.fault else 0


if __name__ == "__main__":
    sys.exit(main())
