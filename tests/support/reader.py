"""Follows a tutorial as its reader would: saves its files, types its commands, compares the output.

A block of code names its file in a comment on its first line, and so does a `diff`. A `console`
block has commands after `$ ` and `> `, and their output, in which `...` stands for any text. An
`sh` block starts the development server in a second terminal. Only ports are changed.
"""

import collections
import contextlib
import functools
import os
import re
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

from daemons import PATIENCE, SLOWER, Process
from ports import free_port

BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.S | re.M)
COMMAND = re.compile(r"^\$ (.*\n(?:> .*\n)*)((?:(?!\$ ).*\n)*)", re.M)
PORT = re.compile(r"\b(?:74\d0|8080)\b")
DEV = "python -m shardbus dev "


class Reader(contextlib.ExitStack):
    """Use it in a `with` statement, which ends all that the commands have started."""

    def __init__(self, folder: Path, variables: dict[str, str]) -> None:
        super().__init__()
        self._folder = folder
        self._ports: dict[str, int] = collections.defaultdict(free_port)
        self._variables = variables | {"SHARDBUS_NODE": f"127.0.0.1:{self._ports['7400']}"}
        self._dev: Process | None = None

    def follow(self, page: str) -> None:
        for step in self.steps(page):
            step()

    def steps(self, page: str) -> list[Callable[[], None]]:
        """Fails if the page has code that none of the steps would run."""
        assert not re.search(r"```|~~~|<pre|^(    |\t)", BLOCK.sub("", page), re.M), "not run"
        blocks = BLOCK.findall(page)
        steps = []
        for index, (language, text) in enumerate(blocks):
            named = re.match(r"(?:#|//) (\w+\.\w+)\n", text)
            if language == "console" and text.startswith("$ "):
                steps += [functools.partial(self.type, command.replace("\n> ", "\n"), shown)
                          for command, shown in COMMAND.findall(text)]
            elif language == "sh" and re.fullmatch(rf"{DEV}\S+\n", text):
                steps.append(functools.partial(self.start_dev, text.strip()))
            elif language == "diff" and named:
                steps.append(functools.partial(self._edit, named[1], text[named.end():]))
            else:
                assert named, f"not run: {text}"
                use = "$ cmake" if named[1] == "CMakeLists.txt" else named[1]
                assert any(use in later for _, later in blocks[index + 1:]), f"not run: {text}"
                steps.append(functools.partial(self._save, named[1], text))
        return steps

    def type(self, command: str, shown: str = "...") -> None:
        self._shell.write(f"{{ {self._on_own_ports(command)}\n}} >.output 2>&1 </dev/null; echo $?")
        status = self._shell.line(20 * PATIENCE * SLOWER)
        output = (self._folder / ".output").read_text().strip()
        assert status == "0", f"{command}\nexit code {status}: {output}"
        pattern = ".*".join(map(re.escape, shown.strip().split("...")))
        assert re.fullmatch(pattern, output, re.S), f"{command}\nprinted: {output}"

    def start_dev(self, command: str) -> None:
        self.type("printenv PATH")  # which may have gained a virtual environment
        self._variables["PATH"] = (self._folder / ".output").read_text().strip()
        ports = self._on_own_ports("--port 7400 --gateway-port 8080")
        self._dev = self._terminal("-c", f"exec {command} {ports} --console-port {free_port()} >&2")
        self._dev.wait_for_log("Serving")

    def _save(self, name: str, text: str) -> None:
        (self._folder / name).write_text(self._on_own_ports(text))

    def _edit(self, name: str, diff: str) -> None:
        lines = diff.splitlines(keepends=True)
        old, new = ("".join(line[1:] for line in lines if line[0] != sign) for sign in "+-")
        text = (self._folder / name).read_text()
        assert text.count(old) == 1, f"{name} does not have these lines once:\n{old}"
        seen = len(self._dev.lines())
        self._save(name, text.replace(old, new))
        self._dev.wait_for_line("Reloaded", start=seen)

    def _on_own_ports(self, text: str) -> str:
        return PORT.sub(lambda port: str(self._ports[port[0]]), text)

    @functools.cached_property
    def _shell(self) -> Process:
        return self._terminal()

    def _terminal(self, *arguments: str) -> Process:
        shell = self.enter_context(Process("bash", *arguments, cwd=self._folder,
                                           env=self._variables, stdin=subprocess.PIPE,
                                           start_new_session=True))
        self.callback(_kill_group, shell.process.pid)
        return shell


def _kill_group(leader: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)
