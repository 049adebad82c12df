"""Runs the shop's entities until Ctrl-C or SIGTERM."""

import argparse
import logging

import shardbus

from . import settings
from .cart import Cart
from .next_release import CartV2, DroppingCart, OrderV2
from .order import Order
from .show import Show

RELEASES = {"1": (Cart, Order), "2": (CartV2, OrderV2), "2-drop": (DroppingCart, OrderV2)}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python3 -m tickets.worker", description=__doc__)
    parser.add_argument("addresses", nargs="*", default=settings.NODES, metavar="ADDRESS")
    parser.add_argument("--release", choices=RELEASES, default="1", help="default: %(default)s")
    options = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    classes = [*RELEASES[options.release], Show]
    shardbus.Worker(options.addresses, classes, client_key=settings.CLIENT_KEY,
                    server_key=settings.SERVER_KEY).run(timeout=60, stop_timeout=30)
