"""Typed calls. typed_calls_test.py runs them, and has mypy find each line marked as wrong."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal

import shardbus


@dataclass
class Line:
    line: str
    price: Decimal


@shardbus.define("till", persistence="none")
class Till:
    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def repeat(self, line: Line, times: int = 1) -> list[Line]:
        return [line] * times

    @shardbus.cancellable
    async def double(self, amount: int) -> int:
        return 2 * amount

    def echo(self, value: object = "default") -> object:
        return value

    def later(self, reply: shardbus.ReplyPort, first: int, second: int) -> None:
        reply.send(first - second)

    async def relay(self) -> int:
        return await self.ctx.entity(Till, "other").call_async.double(4)


TEA = Line("tea", Decimal("1.50"))


def blocking(bus: shardbus.Client) -> None:
    till = bus.entity(Till, "a")
    assert till.call.repeat(TEA)[0].price == TEA.price
    assert till.with_options(timeout=30).call.repeat(TEA, times=2) == [TEA, TEA]
    for value in (None, {"value": 1}, {"other": 1}, [1], 0):
        assert till.call.echo(value) == value
    assert till.call.echo() == "default"
    assert till.call.relay() + 1 == 9  # needs the plugin
    assert till.call.later(5, 3) == 2  # needs the plugin


async def awaiting(address: str) -> None:
    async with await shardbus.connect_async(address) as bus:
        till = bus.entity(Till, "a")
        assert await till.call.double(2) + 1 == 5 == await till.ask("echo", 5)
        assert await till.call.repeat(TEA, 1) == [TEA]  # needs the plugin


async def mistakes(bus: shardbus.Client, other: shardbus.AsyncClient) -> None:
    try:
        bus.entity(Till, "a").call.repaet(TEA)  # wrong
        bus.entity(Till, "a").call.repeat("tea")  # wrong
        bus.entity(Till, "a").call.repeat(TEA).upper()  # wrong
        await other.entity(Till, "a").call.duoble(1)  # wrong
        await other.entity(Till, "a").call.double("1")  # wrong
    except shardbus.Rejected as error:
        print(error.reason)
