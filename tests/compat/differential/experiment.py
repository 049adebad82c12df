"""Runs programs on each version of a package against today's broker, and collects the verdicts.

A driver is started as `ADDRESS COUNT VERSION [RELEASE...]`. It hosts the first COUNT programs,
writes each value to an entity of its own, and reads it back. It also reads what each RELEASE has
written. For each step it prints a line of JSON: `[program, value, writer, step, tree]`.

    given                  the value itself
    payload, reply, ...    what a handler or a caller received
    forwarded              the writer's payload, which the built-in `kv` returns as a reply
    written                what the entity holds after the write
    recovered              what it holds after a passivation
    rewritten              what it holds after it has stored the recovered value again
"""

import collections
import json
import pathlib
from collections.abc import Iterator
from types import ModuleType

from packages import TODAY
from v0_1.harness import run, start_broker
from v0_2.support import PATIENT

from . import rules
from .generator import Program
from .rules import Tree, Verdict

TYPES_PER_BROKER = 240
NOT_REACHED = ["refused", "an earlier step failed"]
Results = dict[tuple[str, str], dict[str, Tree]]  # of one value: by reader and writer, then step


def _observe(language: ModuleType, programs: list[Program],
             folder: pathlib.Path) -> dict[tuple[int, int], Results]:
    results = collections.defaultdict(lambda: collections.defaultdict(dict))
    commands = language.build(programs, folder)
    with start_broker("a", "--store", "memory", *PATIENT, "--log-level", "error") as broker:
        for version, command in commands.items():
            count = sum(version in (TODAY, *_releases(language, one)) for one in programs)
            if count == 0:
                continue
            done = run(*command, broker.address, count, version,
                       *(language.RELEASES if version == TODAY else ()), code=None)
            assert done.returncode == 0, f"the driver failed on {version}: {done.stderr[-4000:]}"
            for program, value, writer, step, tree in map(json.loads, done.stdout.split("\n")[:-1]):
                results[program, value][version, writer][step] = tree
    return results


def _releases(language: ModuleType, program: Program) -> tuple[str, ...]:
    return language.RELEASES[language.RELEASES.index(program.style.since):]


def _verdicts(language: ModuleType, program: Program,
              results: Results) -> Iterator[tuple[str, Verdict, str]]:
    releases = _releases(language, program)
    for index, release in enumerate(releases):
        conversions = [one for one in language.CONVERSIONS if release in one.releases.split()
                       and program.style.place in one.places.split()]
        steps = dict(results[release, release])
        given = steps.pop("given")
        assert given == results[TODAY, TODAY]["given"], f"{program} has a value that varies"
        # A write that was acknowledged is right only if the value also came back.
        if not rules.is_right(given, steps.get("recovered", given), conversions):
            yield release, Verdict.WRONG, ""
            continue
        for step, then in steps.items():
            later = [results[one, one].get(step, NOT_REACHED) for one in releases[index + 1:]]
            inherits = step in ("forwarded", "recovered", "rewritten")
            for writer in (TODAY, release) if inherits else (TODAY,):
                now = results[TODAY, writer].get(step, NOT_REACHED)
                verdict = rules.verdict(given, then, now, later, conversions, language.ADOPTED)
                yield release, verdict, (
                    f"  {step} on {release}: {rules.text(then)}\n"
                    f"  today{'' if writer == TODAY else ', from its data'}: {rules.text(now)}")


def compare(language: ModuleType, programs: list[Program],
            folder: pathlib.Path) -> tuple[list[str], collections.Counter]:
    """Returns the breaches, simplest first, and how often each verdict was given."""
    programs = sorted(programs, key=lambda one: language.RELEASES.index(one.style.since))
    breaches, counts, compared = collections.defaultdict(dict), collections.Counter(), set()
    for start in range(0, len(programs), TYPES_PER_BROKER):
        batch = programs[start:start + TYPES_PER_BROKER]
        (folder / str(start)).mkdir()
        results = _observe(language, batch, folder / str(start))
        for number, program in enumerate(batch):
            for index, value in enumerate(program.shape.values):
                found = list(_verdicts(language, program, results[number, index]))
                counts.update(verdict.value for _, verdict, _ in found)
                compared |= {(release, program.style.name) for release, verdict, _ in found
                             if verdict in (Verdict.SAME, Verdict.CHANGED)}
                if changes := [why for _, verdict, why in found if verdict is Verdict.CHANGED]:
                    case = f"{value} as {program.shape.declared}"
                    breaches[case][program.style.name] = changes[0]
    idle = {(release, one.style.name)
            for one in programs for release in _releases(language, one)} - compared
    assert not idle, f"no result of {sorted(idle)} was right, so the driver must be at fault"
    return [f"{case}, in {', '.join(styles)}\n{next(iter(styles.values()))}"
            for case, styles in sorted(breaches.items(), key=lambda one: len(one[0]))], counts
