"""Writes completion scripts for bash, zsh and fish.

The options of a program also apply after its subcommands.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from shlex import quote

from help_text import Argument, Command

BASH = """\
# Completion of PROGRAM, generated from its --help.

# Sets what the given command offers.
_PROGRAM_command() {
  case $1 in
COMMANDS
  esac
}

# Succeeds if the given "command option" takes a value, and sets what it offers.
_PROGRAM_value() {
  choices='' paths=''
  case $1 in
VALUES
    *) return 1 ;;
  esac
}

_PROGRAM() {
  local cur prev words cword split command=PROGRAM index options subcommands choices paths
  _init_completion -s -n : || return
  for ((index = 1; index < cword; index++)); do
    _PROGRAM_command "$command"
    if _PROGRAM_value "$command ${words[index]}"; then
      ((index++))
    elif [[ " $subcommands " == *" ${words[index]} "* ]]; then
      command+=" ${words[index]}"
    fi
  done
  if ! _PROGRAM_value "$command $prev"; then
    _PROGRAM_command "$command"
    choices=$subcommands
    if [[ $cur == -* || -z $subcommands$paths ]]; then
      choices=$options paths=''
    fi
  fi
  mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$cur")
  [[ -z $paths ]] || _filedir
}

complete -F _PROGRAM PROGRAM
"""

FISH = """\
# Completion of PROGRAM, generated from its --help.

# Succeeds if the words so far name exactly the given command.
function __PROGRAM_at
    set -l command PROGRAM
    set -l is_value false
    for word in (commandline -opc)[2..]
        if $is_value
            set is_value false
        else if contains -- "$command $word" VALUES
            set is_value true
        else if contains -- "$command $word" COMMANDS
            set command "$command $word"
        end
    end
    test "$command" = "$argv"
end

complete -c PROGRAM -f
"""


def options_of(command: Command, program: Command) -> list[Argument]:
    own = {name for option in command.options for name in option.names}
    return command.options + [option for option in program.options if own.isdisjoint(option.names)]


def value_options(program: Command) -> Iterator[tuple[str, Argument]]:
    """Yields "command option" for each option that takes a value."""
    for command in program.walk():
        for option in options_of(command, program):
            if option.value:
                yield from ((f"{command.name} {name}", option) for name in option.names)


def takes_path(command: Command) -> bool:
    return any(positional.is_path for positional in command.positionals)


def fill(template: str, **fields: str) -> str:
    return re.sub("|".join(fields), lambda found: fields[found[0]], template)


def bash(program: Command) -> str:
    commands, values = [], []
    for command in program.walk():
        options = " ".join(name for option in options_of(command, program) for name in option.names)
        subcommands = " ".join(subcommand.words[-1] for subcommand in command.subcommands)
        commands.append(f"    {quote(command.name)}) options={quote(options)} "
                        f"subcommands={quote(subcommands)} paths={'yes' * takes_path(command)} ;;")
    for words, option in value_options(program):
        offer = "paths=yes" if option.is_path else f"choices={quote(' '.join(option.choices))}"
        values.append(f"    {quote(words)}) {offer} ;;")
    return fill(BASH, PROGRAM=program.name, COMMANDS="\n".join(commands), VALUES="\n".join(values))


def zsh_value(argument: Argument) -> str:
    choices = f"({' '.join(argument.choices)})" if argument.choices else " "
    label = argument.value if argument.names[0].startswith("-") else argument.names[0]
    return ":" + label.replace(":", r"\:") + ":" + ("_files" if argument.is_path else choices)


def zsh_function(command: Command, program: Command) -> Iterator[str]:
    specs = []
    for option in options_of(command, program):
        summary = re.sub(r"[][\\]", r"\\\g<0>", option.summary)
        suffix = f"=[{summary}]{zsh_value(option)}" if option.value else f"[{summary}]"
        specs += [f"*{name}{suffix}" for name in option.names]
    specs += map(zsh_value, command.positionals)
    if command.subcommands:
        specs += [": :->command", "*:: :->arguments"]
    function = "_" + "_".join(command.words)
    yield f"{function}() {{"
    yield "  local context state state_descr line; local -A opt_args"
    yield "  _arguments \\\n    " + " \\\n    ".join(map(quote, specs)) + " && return"
    if command.subcommands:
        listed = (quote(f"{below.words[-1]}:{below.summary}") for below in command.subcommands)
        yield "  local -a subcommands=(\n    " + "\n    ".join(listed) + ")"
        yield "  case $state in"
        yield "    command) _describe command subcommands ;;"
        yield f"    arguments) (( $+functions[{function}_$words[1]] )) && {function}_$words[1] ;;"
        yield "  esac"
    yield "}\n"


def zsh(program: Command) -> str:
    lines = [f"#compdef {program.name}", "# Generated from its --help.\n"]
    for command in program.walk():
        lines += zsh_function(command, program)
    return "\n".join([*lines, f'_{program.name} "$@"\n'])


def fish_option(option: Argument) -> str:
    words = [f"-l {name[2:]}" if name.startswith("--") else f"-s {name[1:]}"
             for name in option.names]
    if option.value:
        words.append("-r -F" if option.is_path else f"-x -a {quote(' '.join(option.choices))}")
    return f"{' '.join(words)} -d {quote(option.summary)}"


def fish(program: Command) -> str:
    separator = " \\\n                "
    lines = [fill(FISH, PROGRAM=program.name,
                  VALUES=separator.join(quote(words) for words, _ in value_options(program)),
                  COMMANDS=separator.join(quote(command.name) for command in program.walk()))]
    for command in program.walk():
        offers = [fish_option(option) for option in options_of(command, program)]
        offers += [f"-a {below.words[-1]} -d {quote(below.summary)}"
                   for below in command.subcommands]
        if takes_path(command):
            offers.append("-F")
        condition = quote(f"__{program.name}_at {command.name}")
        lines += [f"complete -c {program.name} -n {condition} {offer}" for offer in offers]
    return "\n".join(lines) + "\n"
