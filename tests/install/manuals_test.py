"""The packaged man pages cover --help, and real shells complete with the packaged scripts."""

import os
import pty
import re
import subprocess

import pytest
from daemons import BIN, environment, read_line
from debs import run

# What is typed, and what the tab key adds. The folder holds only node.toml.
COMPLETIONS = [
    ("shardbusd --leave-t", "imeout"),
    ("shardbusd --require-a", "uth"),
    ("shardbusd --downing static", "-quorum"),
    ("shardbusd --builtin-placement ren", "dezvous"),
    ("shardbusd --builtin-consistency=st", "rict"),
    ("shardbusd --config no", "de.toml"),
    ("shardbusd --node-key no", "de.toml"),
    ("shardbusd --name no", ""),
    ("shardbusctl mem", "bers"),
    ("shardbusctl dead", "-letters"),
    ("shardbusctl --node tcp://127.0.0.1:1 --json keyg", "en"),
    ("shardbusctl --timeout=1s store st", "atus"),
    ("shardbusctl --server-key store dra", "in"),
    ("shardbusctl --client-key no", "de.toml"),
    ("shardbusctl wait --mem", "bers"),
    ("shardbusctl wait --time", "out"),
    ("shardbusctl drain a --undo-", "if-late"),
    ("shardbusctl dead-letters --remove-through 3 --st", "ore"),
    ("shardbusctl keys no", "de.toml"),
    ("shardbusctl bench thr", "oughput"),
    ("shardbusctl bench throughput --layout pro", "cesses"),
    ("shardbusctl ask mem", ""),
    ("shardbusctl members --pi", ""),
]
# Ctrl-T writes the command line to descriptor FD, and clears it.
STARTUP = {
    "bash": r"""
source /usr/share/bash-completion/bash_completion
bind -x '"\C-t": echo "$READLINE_LINE" >&FD; READLINE_LINE='
""",
    "zsh": r"""
fpath=($XDG_DATA_DIRS/zsh/vendor-completions $fpath)
autoload -U compinit && compinit -u -D
report() { print -r -- $BUFFER >&FD; BUFFER= }
zle -N report && bindkey -e && bindkey '^T' report
""",
}


def help_pages(*words):
    """Yields the words and the --help of a command, and of each below it."""
    text = run(BIN / words[0], *words[1:], "--help")
    yield words, text
    table = "".join(re.findall(r"^(?:Subcommands|Commands .*):\n((?:.+\n)+)", text, re.M))
    for name in re.findall(r"^  (\S+)", table, re.M):
        yield from help_pages(*words, name)


@pytest.mark.parametrize("program", ["shardbusd", "shardbusctl"])
def test_the_man_page_has_every_command_option_and_description(program, unpacked):
    page = run("man", "--warnings", "-M", unpacked / "usr/share/man", program,
               env=environment(MANWIDTH="1000", LC_ALL="C.UTF-8"))
    assert page.startswith(program.upper()) and "warning:" not in page
    parts = re.split(r"^   (\S.*)\n", page, flags=re.M)
    sections = dict(zip(["", *parts[1::2]], parts[::2]))
    for words, text in help_pages(program):
        section = " ".join(sections[" ".join(words[1:])].split())
        options = text.partition("\nOptions:\n")[2].partition("\n\n")[0]
        wanted = re.findall(r"^  (--[\w-]+)", options, re.M)
        wanted += re.findall(r"^(?!  -h,).*   ([A-Z].*)$", options, re.M)
        assert [part for part in wanted if part.replace("`", "") not in section] == [], words
    assert re.search(r"EXIT STATUS\n +0 +\w", page)


@pytest.fixture(name="shell_options")
def fixture_shell_options(unpacked, tmp_path):
    (tmp_path / "folder").mkdir()
    (tmp_path / "folder/node.toml").touch()
    return {"cwd": tmp_path / "folder",
            "env": {"HOME": str(tmp_path), "PATH": f"{BIN}:{os.environ['PATH']}", "TERM": "dumb",
                    "XDG_DATA_DIRS": str(unpacked / "usr/share")}}


@pytest.mark.parametrize("shell", ["bash", pytest.param("zsh", marks=pytest.mark.full)])
def test_the_tab_key_completes(shell, shell_options, tmp_path):
    keyboard, terminal = pty.openpty()
    reading, writing = os.pipe()
    startup = STARTUP[shell].replace("&FD", f"/dev/fd/{writing}")
    (tmp_path / f".{shell}rc").write_text(f"PS1='> '{startup}echo ready >/dev/fd/{writing}\n")
    with subprocess.Popen(["setsid", "--ctty", shell, "-i"], stdin=terminal, stdout=terminal,
                          stderr=terminal, pass_fds=[writing], **shell_options) as process:
        try:
            with open(reading) as lines:
                assert read_line(lines, shell) == "ready"
                completed = []
                for typed, _ in COMPLETIONS:
                    os.write(keyboard, f"{typed}\t\x14".encode())
                    completed.append(read_line(lines, shell).rstrip(" ="))
                    os.read(keyboard, 1 << 16)  # the echo must not fill the terminal
        finally:
            process.kill()
            for descriptor in (keyboard, terminal, writing):
                os.close(descriptor)
    assert completed == [typed + added for typed, added in COMPLETIONS]


@pytest.mark.full
def test_fish_completes(shell_options):
    script = "for line in $argv; complete -C $line; echo END; end"
    output = run("fish", "-c", script, *(typed for typed, _ in COMPLETIONS), **shell_options)
    for (typed, added), offers in zip(COMPLETIONS, output.split("END\n")[:-1], strict=True):
        word = typed.split()[-1]
        # fish also offers words that merely contain the letters.
        offered = [line.split("\t")[0] for line in offers.splitlines() if line.startswith(word)]
        assert offered == ([word + added] if added else []), typed
