"""A shop whose cart, inventory and payment entities await each other.

Start shardbusd, then run: python3 shop.py tcp://127.0.0.1:7400

Every step of a checkout has an operation id derived from the order number, so a repeated checkout
neither reserves nor charges twice.
"""

from __future__ import annotations

import asyncio
import sys
import uuid
from dataclasses import dataclass

import shardbus

PRICES = {"tea": 4, "cup": 9}
RETRY = shardbus.RetryPolicy()


@dataclass
class Receipt:
    status: str
    total: int = 0


class Account:
    """A quantity that cannot become negative, and survives handoffs."""

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx
        self.amount = 0

    async def add(self, amount: int) -> None:
        self.amount += amount

    @shardbus.read_only
    async def get(self) -> int:
        return self.amount

    def save(self) -> int:
        return self.amount

    def load(self, amount: int) -> None:
        self.amount = amount

    def _take(self, amount: int) -> bool:
        if amount > self.amount:
            return False
        self.amount -= amount
        return True


@shardbus.host("inventory")
class Inventory(Account):
    """The stock of one product."""

    @shardbus.batch
    async def reserve(self, amounts: list[int]) -> list[bool]:
        await self.ctx.sleep(0.001)  # stands for one database write, however many carts wait
        return [self._take(amount) for amount in amounts]


@shardbus.host("payment")
class Payment(Account):
    """The balance of one customer."""

    async def charge(self, amount: int) -> bool:
        await self.ctx.sleep(0.005)  # stands for a call to a payment provider
        return self._take(amount)


@shardbus.host("cart", idle_timeout=1800)
class Cart:
    """The cart of one customer. It is dropped after half an hour without use."""

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx
        self.items: dict[str, int] = {}

    async def add(self, product: str, amount: int = 1) -> None:
        if product not in PRICES or amount < 1:
            raise shardbus.Refusal(shardbus.InvalidArgument(
                f"cannot sell {amount} of {product!r}; order 1 or more of {', '.join(PRICES)}"))
        self.items[product] = self.items.get(product, 0) + amount

    async def checkout(self, order: str) -> Receipt:
        reserved: dict[str, int] = {}
        for product, amount in self.items.items():
            if not await self._step(order, "inventory", product, "reserve", amount):
                return await self._cancel(order, reserved, f"out of {product}")
            reserved[product] = amount
        total = sum(PRICES[product] * amount for product, amount in reserved.items())
        if not await self._step(order, "payment", self.ctx.id, "charge", total):
            return await self._cancel(order, reserved, "payment declined")
        self.items = {}
        return Receipt("paid", total)

    def save(self) -> dict[str, int]:
        return self.items

    def load(self, items: dict[str, int]) -> None:
        self.items = items

    async def _step(self, order: str, kind: str, name: str, method: str, amount: int) -> object:
        return await self.ctx.entity(kind, name).ask_async(
            method, amount, operation=f"{order}/{method}", retry=RETRY)

    async def _cancel(self, order: str, reserved: dict[str, int], why: str) -> Receipt:
        await asyncio.gather(*(self._step(order, "inventory", product, "add", amount)
                               for product, amount in reserved.items()))
        return Receipt(why)


def main(address: str) -> None:
    with shardbus.Worker(address, [Cart, Inventory, Payment]), \
            shardbus.connect(address, retry=RETRY) as bus:
        tea = bus.entity("inventory", "tea")
        tea.ask("add", 5)
        for customer, balance, amount in (("ann", 20, 2), ("bob", 3, 1), ("eve", 50, 4)):
            wallet, cart = bus.entity("payment", customer), bus.entity("cart", customer)
            wallet.ask("add", balance)
            cart.ask("add", {"product": "tea", "amount": amount})
            order = uuid.uuid4().hex
            for _ in range(2):  # a double click: the second ask gets the first receipt
                receipt = cart.ask("checkout", order, operation=order, reply_type=Receipt)
            print(f"{customer}: {receipt.status}, total {receipt.total}, "
                  f"balance {wallet.ask('get')}, tea left {tea.ask('get')}")


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else "tcp://127.0.0.1:7400")
