"""Writes man pages and shell completion from the programs' --help, so that they cannot drift."""

import argparse
import os
import time
from pathlib import Path

import completion
import man_page
from help_text import output_of, read_command

PROGRAMS = ("shardbusd", "shardbusctl")


def generate(path: Path, share: Path) -> None:
    program = read_command(path)
    version = output_of(path, "--version").split()[-1]
    built = time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())))
    others = [name for name in PROGRAMS if name != path.name]
    files = {
        f"man/man1/{path.name}.1":
            man_page.render(program, version, time.strftime("%Y-%m-%d", built), others),
        f"bash-completion/completions/{path.name}": completion.bash(program),
        f"zsh/vendor-completions/_{path.name}": completion.zsh(program),
        f"fish/vendor_completions.d/{path.name}.fish": completion.fish(program),
    }
    for name, text in files.items():
        (share / name).parent.mkdir(parents=True, exist_ok=True)
        (share / name).write_text(text, encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="folder with shardbusd and shardbusctl")
    parser.add_argument("share", type=Path, help="folder to write to, such as /usr/local/share")
    arguments = parser.parse_args()
    for name in PROGRAMS:
        generate(arguments.programs.absolute() / name, arguments.share)


if __name__ == "__main__":
    main()
