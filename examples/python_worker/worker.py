"""A shopping cart in Python, hosted for a cluster of C++ brokers.

    worker.py --node tcp://127.0.0.1:7400 [--node ...] [--durable]

With several nodes the worker serves the first that answers, and the next one if that dies. Prints
"ready" once it serves, and ends in order on SIGTERM or Ctrl-C. Then, from anywhere in the cluster:

    shardbusctl ask cart cart-42 add '{"amount": 3}'
"""

import argparse
import pathlib
import signal
import sys
from dataclasses import dataclass

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bindings" / "python"))

import shardbus  # noqa: E402  (from the source tree, so that nothing has to be installed)


@dataclass
class CartState:
    total: int = 0


@shardbus.define("cart", persistence="none")
class Cart:
    """Counts the articles of one cart; one object per cart."""

    state: CartState  # it goes with the cart when that moves to another node

    def add(self, amount: int) -> int:
        self.state.total += amount
        return self.state.total

    def get(self) -> int:
        return self.state.total


@shardbus.define("cart")
class DurableCart(Cart):
    """The same cart, which also survives crashes. Its node needs a store."""


def main():
    parser = argparse.ArgumentParser(description="Hosts the entity type cart.")
    parser.add_argument("--node", action="append", default=[],
                        help="listen address of a node; repeatable")
    parser.add_argument("--cluster", default="", help="name of the cluster; default: any")
    parser.add_argument("--durable", action="store_true", help="keep the carts in the node's store")
    arguments = parser.parse_args()
    # Before the worker starts its threads, so that the signals come to sigwait() below.
    stop = {signal.SIGTERM, signal.SIGINT}
    signal.pthread_sigmask(signal.SIG_BLOCK, stop)
    nodes = arguments.node or ["tcp://127.0.0.1:7400"]
    cart = DurableCart if arguments.durable else Cart
    with shardbus.Worker(nodes, [cart], cluster=arguments.cluster, name="cart-worker"):
        print("ready", flush=True)
        signal.sigwait(stop)


if __name__ == "__main__":
    main()
