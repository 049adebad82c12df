"""A cart that survives kill -9 of its worker and its broker, with no database code.

    shardbusd --store sqlite:shop.db &
    PYTHONPATH=bindings/python python3 examples/durable_cart/cart.py tcp://127.0.0.1:7400 &
    shardbusctl ask cart ann add '{"name": "tea", "amount": 2}'
"""

import sys

import shardbus

WEEK = 7 * 24 * 3600


@shardbus.define("cart")
class Cart:
    state: dict[str, int]  # the amount of each item

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def add(self, name: str, amount: int = 1) -> dict[str, int]:
        self.state[name] = self.state.get(name, 0) + amount
        self.ctx.set_reminder("abandoned", WEEK, "discard")
        return self.state  # sent once the state and the reminder are committed

    @shardbus.read_only
    def get(self) -> dict[str, int]:
        return self.state

    def discard(self) -> None:
        self.ctx.erase()


if __name__ == "__main__":
    shardbus.Worker(sys.argv[1:] or "tcp://127.0.0.1:7400", [Cart]).run()
