"""Runs the shop's entities until Ctrl-C or SIGTERM: python3 -m tickets.worker [ADDRESS ...]"""

import logging
import sys

import shardbus

from . import settings
from .cart import Cart
from .catalog import Catalog
from .order import Order
from .show import Show

if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    shardbus.Worker(sys.argv[1:] or settings.NODES, [Cart, Catalog, Order, Show]).run(timeout=60)
