"""Prints each client's rate of asks beside that of a bare ZeroMQ and MessagePack client."""

import argparse
import contextlib
import pathlib
import statistics
import sys
import threading

import msgpack
import zmq

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "support"))

import toolchain  # noqa: E402
from daemons import Daemon  # noqa: E402  (needs the folder above)
from runners import LANGUAGES, Runner, exclusion  # noqa: E402


def start_echo_server():
    """Returns the address of a ROUTER that libzmq itself turns around, without Python's cost."""
    socket = zmq.Context.instance().socket(zmq.ROUTER)
    port = socket.bind_to_random_port("tcp://127.0.0.1")

    def serve():
        with contextlib.suppress(zmq.ZMQError):  # at exit
            zmq.proxy(socket, socket)

    threading.Thread(target=serve, daemon=True).start()
    return f"tcp://127.0.0.1:{port}"


def measure(name, node, echo, count, rounds):
    """Returns the median rates of the package and the baseline, which take turns."""
    work = {"count": count, "in_flight": 256, "payload": msgpack.packb({"amount": 3}).hex(),
            "patience": 600}
    with Runner(name) as runner:
        runner.call("connect", client="c", addresses=[node], timeout_ms=30000)
        seconds = [(runner.call("load", client="c", type="echo", id="e", entities=1, method="echo",
                                timeout_ms=30000, **work)["seconds"],
                    runner.call("bare", address=echo, **work)["seconds"])
                   for _ in range(rounds + 1)]
    return [count / statistics.median(column) for column in zip(*seconds[1:])]  # after a warm-up


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("languages", nargs="*", default=LANGUAGES)
    parser.add_argument("--count", type=int, default=100_000, help="asks in one round")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    toolchain.optimise = True
    echo = start_echo_server()
    print("| Language | Package, asks/s | Bare, round trips/s | Ratio |\n|---|---|---|---|")
    with Daemon("--unix-sockets", "false") as node:  # the baseline has only TCP
        node.ready()
        for name in options.languages:
            if reason := exclusion(name, "rate.py"):
                print(f"| {name} | Not measured: {reason} | | |")
                continue
            ours, bare = measure(name, node.address, echo, options.count, options.rounds)
            print(f"| {name} | {ours:,.0f} | {bare:,.0f} | {ours / bare:.2f} |", flush=True)


if __name__ == "__main__":
    main()
