"""The commands of the wheel shardbus_server. Each replaces Python with the real program."""

import os
import signal
import sys


def _become(name: str) -> None:
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, which exec would keep
        signal.signal(number, signal.SIG_DFL)
    program = os.path.join(os.path.dirname(__file__), "bin", name)
    os.execv(program, [program, *sys.argv[1:]])


def shardbusd() -> None:
    _become("shardbusd")


def shardbusctl() -> None:
    _become("shardbusctl")
