"""The command line of `dev`."""

from __future__ import annotations

import argparse
import os
from pathlib import Path

DEFAULT_PORTS = {"port": 7400, "gateway_port": 8080, "console_port": 9400}


def flag_of(name: str) -> str:
    return "--" + name.replace("_", "-")


def _port(text: str) -> int:
    if not text.isdecimal() or int(text) > 65535:
        raise argparse.ArgumentTypeError(f"{text!r} is not a port; use 0 to 65535")
    return int(text)


def _file(text: str) -> Path:
    if not os.path.isfile(text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a file; give a path such as app.py")
    return Path(os.path.abspath(text))


def _folder(text: str) -> Path:
    if not os.path.isdir(text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a folder; give the one with index.html")
    return Path(os.path.abspath(text))


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("file", type=_file, help="a Python file that defines or imports entities")
    parser.add_argument("--data", type=Path, metavar="FOLDER",
                        help="for the database and the log (default: .shardbus/NAME beside "
                             "NAME.py)")
    parser.add_argument("--static", type=_folder, metavar="FOLDER",
                        help="web pages for the gateway to serve")
    parser.add_argument("--origin", action="append", default=[], metavar="URL",
                        help="let pages of this origin call the gateway; repeatable")
    parser.add_argument("--use", action="append", default=[], metavar="CLASS",
                        help="the class to run if several have the same type; repeatable")
    for name, port in DEFAULT_PORTS.items():
        parser.add_argument(flag_of(name), type=_port, metavar="PORT",
                            help=f"0 takes a free one (default: {port} if that is free)")
