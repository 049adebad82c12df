"""python3 -m shardbus: ask and tell from a shell, and run, describe or develop entities."""

from __future__ import annotations

import argparse
import importlib
import logging
import os
import sys
from concurrent.futures import Future

from . import checks, clock, describing, durations, payload_json, wire
from .client.client import Client, connect
from .client.entity import make_call
from .dev import options as dev_options
from .session.credentials import credentials
from .error_table import InvalidArgument
from .errors import ShardbusError
from .printable import printable, printable_json
from .worker.worker import STOP_PATIENCE, Worker

DEFAULT_NODE = "tcp://127.0.0.1:7400"


class UsageError(Exception):
    """A mistake on the command line."""


def duration(text: str) -> float:
    try:
        return durations.seconds(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def arguments() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python3 -m shardbus", description=__doc__)
    parser.add_argument("--connect", action="append", metavar="ADDRESS",
                        help="HOST:PORT of a node; repeat it or use commas for more (default: the "
                             f"variable SHARDBUS_NODE, else {DEFAULT_NODE})")
    parser.add_argument("--client-key", metavar="FILE",
                        default=os.environ.get("SHARDBUS_CLIENT_KEY"),
                        help="the client's secret certificate (default: SHARDBUS_CLIENT_KEY)")
    parser.add_argument("--server-key", metavar="FILE_OR_FOLDER",
                        default=os.environ.get("SHARDBUS_SERVER_KEY"),
                        help="the nodes' public certificate, or a folder of *.key files (default: "
                             "SHARDBUS_SERVER_KEY)")
    commands = parser.add_subparsers(dest="command", required=True)
    for name, about in (("ask", "call a method and print its reply as JSON"),
                        ("tell", "send a message without an answer"),
                        ("enqueue", "store a message, and wait until it is committed")):
        command = commands.add_parser(name, help=about)
        command.add_argument("type")
        command.add_argument("id")
        command.add_argument("method")
        command.add_argument("payload", nargs="?", default="null",
                             help="JSON as for shardbusctl; - reads it from stdin (default null)")
        command.add_argument("--operation", metavar="ID", help="makes a repeat of the call safe")
        command.add_argument("--timeout", type=duration, default=5.0, metavar="DURATION",
                             help="such as 2, 1.5s or 1m30s (default 5s)")
    commands.choices["ask"].add_argument("--iso-times", action="store_true",
                                         help="print times as RFC 3339 strings")
    worker = commands.add_parser("worker", help="run entity classes until Ctrl-C or SIGTERM")
    worker.add_argument("classes", nargs="+", metavar="MODULE:CLASS")
    worker.add_argument("--threads", type=int, default=4)
    worker.add_argument("--stop-timeout", type=duration, default=STOP_PATIENCE, metavar="DURATION",
                        help="how long handlers may go on after Ctrl-C or SIGTERM; abandoning one "
                             "exits with 6 (default 5s)")
    worker.add_argument("--max-pause", type=duration, metavar="DURATION",
                        help="how long the process may stand still before its node drops it "
                             "(default: four of the node's ping intervals)")
    # Off by default, because since 0.1.0 the last host of a type exits with 0.
    worker.add_argument("--fail-on-lost-state", action="store_true",
                        help="also exit with 6 if the stop loses in-memory states")
    describe = commands.add_parser(
        "describe", help="print what entity classes declare, for `shardbusctl releases check`")
    describe.add_argument("sources", nargs="+", metavar="MODULE_OR_FILE")
    describe.add_argument("--use", action="append", default=[], metavar="CLASS",
                          help="the class to describe if several have the same type; repeatable")
    dev_options.add_arguments(commands.add_parser(
        "dev", help="run the entities of a file on a private broker, and reload them on change"))
    return parser


def load_class(name: str) -> type:
    module, colon, attribute = name.partition(":")
    if not (module and colon and attribute):
        raise AttributeError(f"{name!r} names no class; write MODULE:CLASS")
    return getattr(importlib.import_module(module), attribute)


def read_payload(text: str) -> bytes:
    try:
        return payload_json.to_msgpack(sys.stdin.read() if text == "-" else text)
    except ValueError as error:
        raise UsageError(f"JSON: {error}") from None


def send(bus: Client, options: argparse.Namespace, payload: bytes) -> None:
    """Payload and reply stay packed, because Python values cannot hold all that msgpack can."""
    entity = bus.entity(options.type, options.id.encode("utf-8", "surrogateescape"))
    type_name = entity.type
    if options.command == "enqueue":
        type_name, payload = wire.ENQUEUE_TYPE, wire.pack((type_name, payload))
    call = make_call(type_name, entity.id, options.method, payload, options.operation, pack=bytes)
    timeout = checks.seconds(options.timeout)
    if options.command == "tell":
        bus.submit(call)
        bus.flush(timeout)
        return
    outcome: Future = Future()
    bus.submit(call._replace(deadline=clock.now() + timeout,
                             done=lambda *ended: outcome.set_result(ended)))
    reply, error = outcome.result()
    if error is not None:
        raise error
    if options.command == "ask":
        print(printable_json(payload_json.to_json(reply, options.iso_times)))


def run(options: argparse.Namespace) -> None:
    named = os.environ.get("SHARDBUS_NODE", "")
    addresses = options.connect or (named if named.replace(",", "").strip() else DEFAULT_NODE)
    keys = {"client_key": options.client_key, "server_key": options.server_key}
    try:
        credentials(**keys)
    except InvalidArgument as error:
        raise UsageError(str(error)) from None
    if options.command == "worker":
        sys.path.insert(0, os.getcwd())
        classes = [load_class(name) for name in options.classes]
        worker = Worker(addresses, classes, threads=options.threads, max_pause=options.max_pause,
                        **keys)
        worker.run(stop_timeout=options.stop_timeout, fail_on_lost_state=options.fail_on_lost_state)
        return
    payload = read_payload(options.payload)
    with connect(addresses, **keys) as bus:
        send(bus, options, payload)


def main() -> int:
    logging.basicConfig(level=logging.INFO, format="%(levelname)s %(message)s")
    try:
        options = arguments().parse_args()
        if options.command == "dev":
            if options.connect:
                raise UsageError("dev starts its own broker; use `worker` with --connect")
            from .dev import server  # needs POSIX, unlike the other commands
            return server.run(options)
        if options.command == "describe":
            print(printable_json(describing.as_json(options.sources, options.use)))
        else:
            run(options)
    except ShardbusError as error:
        print(f"error: {printable(error)}", file=sys.stderr)
        return 1
    except (ImportError, AttributeError, UsageError) as error:
        print(f"error: {printable(error)}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
