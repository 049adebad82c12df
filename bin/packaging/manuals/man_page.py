"""Writes the man page of a program, with a section for each subcommand."""

from __future__ import annotations

import re
from collections.abc import Iterator

from help_text import Argument, Command

FILES = {
    "/etc/shardbus/shardbusd.toml": "Configuration of shardbusd.service.",
    "/etc/shardbus/keys": "Keys, access rules and HTTP token of the service. Create them as root "
                          "with `shardbusctl keygen --cluster /etc/shardbus/keys`.",
    "/var/lib/shardbus": "Folder for the data of the service, such as an SQLite store.",
    "/var/log/shardbus/audit.log": "Audit log of the service.",
}


def escape(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")
    text = re.sub(r"`([^`]*)`", r"\\fB\1\\fR", text)
    return re.sub(r"^\.", r"\\&.", text, flags=re.M)


def item(term: str, text: str) -> str:
    return f".TP\n{term}\n{escape(text)}"


def bold(text: str) -> str:
    return rf"\fB{escape(text)}\fR"


def argument_item(argument: Argument) -> str:
    term = ", ".join(map(bold, argument.names))
    if argument.value and argument.names[0].startswith("-"):
        term += rf" \fI{escape(argument.value)}\fR"
    notes = " ".join(f"{note}." for note in argument.notes)
    return item(term, argument.description) + (f"\n.br\n{escape(notes)}" if notes else "")


def synopsis(command: Command) -> str:
    return bold(command.name) + escape(command.usage.removeprefix(command.name))


def footer(command: Command) -> Iterator[str]:
    return (f".PP\n{escape(paragraph)}" for paragraph in command.footer)


def subcommand_section(command: Command) -> Iterator[str]:
    yield f'.SS "{escape(" ".join(command.words[1:]))}"'
    yield f"{synopsis(command)}\n.PP\n{escape(command.summary)}"
    for argument in command.positionals + command.options:
        if "--help" not in argument.names:
            yield argument_item(argument)
    yield from footer(command)


def render(program: Command, version: str, date: str, see_also: list[str]) -> str:
    lines = [f'.TH {program.name.upper()} 1 {date} "shardbus {version}" "shardbus manual"',
             ".nh", ".ad l",  # a hyphenated option could not be searched for or copied
             ".SH NAME", rf"{program.name} \- {escape(program.summary)}",
             ".SH SYNOPSIS", synopsis(program),
             ".SH DESCRIPTION", f"{bold(program.name)}: {escape(program.summary)}.",
             *footer(program),
             ".SH OPTIONS", *map(argument_item, program.positionals + program.options)]
    for title, group in program.groups.items():
        lines.append(f'.SH "{title.upper()}"')
        for command in (below for one in group for below in one.walk()):
            lines += subcommand_section(command)
    lines += ['.SH "EXIT STATUS"', *(item(bold(code), text) for code, text in program.exit_codes),
              ".SH FILES", *(item(bold(path), text) for path, text in FILES.items()),
              '.SH "SEE ALSO"', ", ".join(f"{bold(name)}(1)" for name in see_also)]
    return "\n".join(lines) + "\n"
