"""Lists the commands and options in the programs' --help, with the parser of the man pages."""

import pathlib
import re
import sys

sys.path.append(str(pathlib.Path(__file__).parents[3] / "bin/packaging/manuals"))
from help_text import read_command  # noqa: E402


def _facts(option):
    yield "value" if option.value else "flag"
    yield from (f"choice {choice}" for choice in option.choices)
    for note in option.notes:
        # A default of several words is prose, and that of --actor is the user's name.
        if re.fullmatch(r"Default: \S+", note) and option.names != ["--actor"]:
            yield note
        elif note.startswith(("Environment:", "Takes a list")):
            yield note
        elif note.startswith("Needs:"):
            yield from (f"!{other}" for other in note.split() if other.startswith("--"))


def listing(folder):
    found = {}
    programs = [read_command(folder / name) for name in ("shardbusd", "shardbusctl")]
    for command in (one for program in programs for one in program.walk()):
        found[command.name] = [f"argument {i + 1}" for i in range(len(command.positionals))]
        found[command.name] += [f"!argument {i + 1}" for i, one in enumerate(command.positionals)
                                if "Required" in one.notes]
        for option in command.options:
            if "Required" in option.notes:
                found[command.name].append(f"!{option.names[-1]}")
            if "--help" not in option.names or len(command.words) == 1:
                found |= {f"{command.name} {name}": list(_facts(option)) for name in option.names}
    return found
