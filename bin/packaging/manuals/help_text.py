"""Reads the commands and options of a program from its --help, which CLI11 formats."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

PATH_VALUES = {"FILE", "FOLDER", "PATH", "STEM"}
# What CLI11 prints after the type of a value.
ANNOTATION = re.compile(r"(?:^| )(?=\.\.\.|REQUIRED|\(Env:|Needs:|Excludes:)")
TYPED_VALUE = re.compile(r"(?P<name>[A-Z_]+)(?::(?P<check>[^=]*))?(?:=(?P<default>.*))?")
# shardbusd ends each description with "(VALUES; default X)".
DESCRIBED_CHOICES = re.compile(r"\(([\w-]+(?: or [\w-]+)+); default ")


@dataclass
class Argument:
    """An option, or a positional argument. `value` is empty for a flag."""

    names: list[str]
    description: str
    value: str = ""
    choices: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    @property
    def is_path(self) -> bool:
        named = not PATH_VALUES.isdisjoint([self.value, *self.names])
        return named or "(path of a file;" in self.description

    @property
    def summary(self) -> str:
        """The description without what follows it in brackets."""
        return self.description.split(". (")[0].rstrip(".")


@dataclass
class Command:
    """A program or a subcommand. `words` invoke it; `footer` holds paragraphs of free text."""

    words: list[str]
    summary: str
    usage: str
    positionals: list[Argument] = field(default_factory=list)
    options: list[Argument] = field(default_factory=list)
    groups: dict[str, list[Command]] = field(default_factory=dict)
    exit_codes: list[tuple[str, str]] = field(default_factory=list)
    footer: list[str] = field(default_factory=list)

    @property
    def name(self) -> str:
        return " ".join(self.words)

    @property
    def subcommands(self) -> list[Command]:
        return [command for group in self.groups.values() for command in group]

    def walk(self) -> Iterator[Command]:
        yield self
        for subcommand in self.subcommands:
            yield from subcommand.walk()


def output_of(program: Path, *arguments: str) -> str:
    variables = {name: text for name, text in os.environ.items() if "SHARDBUS_" not in name}
    return subprocess.run([str(program), *arguments], env=variables, stdout=subprocess.PIPE,
                          encoding="utf-8", check=True).stdout


def rows(table: str, column: int) -> Iterator[tuple[str, str]]:
    """Yields both cells of each row. A left cell that reaches `column` has a line to itself."""
    for row in re.split(r"\n(?=  \S)", table):
        first, *more = row.splitlines()
        gap = first[column - 2:column]
        if gap == "  " or (gap.endswith(" ") and not more):
            first, more = first[:column], [first[column:], *more]
        yield first.strip(), " ".join(line.strip() for line in more)


def parse_argument(left: str, description: str) -> Argument:
    names, _, rest = left.partition(" ")
    value, *annotations = ANNOTATION.split(rest)
    argument = Argument(re.sub(r"\{.*?\}", "", names).split(","), description, value)
    if typed := TYPED_VALUE.fullmatch(value):
        argument.value = typed["name"]
        if listed := re.fullmatch(r"\{(.*)\}", typed["check"] or ""):
            argument.choices = listed[1].split(",")
            argument.notes.append("Values: " + ", ".join(argument.choices))
        elif typed["check"]:
            ranges = re.sub(r":?[A-Z]+ in \[(\S+) - (\S+)\]", r" \1 to \2", typed["check"])
            argument.notes.append("Values: " + ranges.strip())
        if typed["default"]:
            argument.notes.append("Default: " + typed["default"])
    if described := DESCRIBED_CHOICES.search(description):
        argument.choices = described[1].split(" or ")
    for annotation in annotations:
        note = re.sub(r"\(Env:(\w+)\)", r"Environment: \1", annotation)
        argument.notes.append({"...": "Takes a list", "REQUIRED": "Required"}.get(note, note))
    return argument


def read_command(program: Path, *subcommand: str) -> Command:
    """Runs --help of the command and of all below it. Raises ValueError on an unknown layout."""
    text = output_of(program, *subcommand, "--help")
    words = [program.name, *subcommand]
    head = re.match(r"(.+?)\nUsage: ([^\n]+)\n", text, re.S)
    help_row = re.search(r"^  -h, ?--help +", text, re.M)
    if not head or not help_row:
        raise ValueError(f"{' '.join(words)} --help has an unknown layout; adapt {__file__}")
    command = Command(words, head[1].removeprefix(f"{program.name}: "), head[2])
    column = len(help_row[0])
    for paragraph in re.split(r"\n\n+", text[head.end():].strip("\n")):
        title, _, table = paragraph.partition("\n")
        if title == "Exit codes:":
            command.exit_codes = re.findall(r"^  (\d+) +(.*)", table, re.M)
        elif title == "Subcommands:" or re.fullmatch("Commands .*:", title):
            group = [read_command(program, *subcommand, re.split("[, ]", left)[0])
                     for left, _ in rows(table, column)]
            command.groups[title.removesuffix(":")] = group
        elif title == "Positionals:":
            command.positionals = [parse_argument(*row) for row in rows(table, column)]
        elif title.endswith(":") and table.startswith("  -"):
            command.options += [parse_argument(*row) for row in rows(table, column)]
        else:
            command.footer.append(paragraph)
    return command
