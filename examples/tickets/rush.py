"""A sale in which all buyers want one show, as the shop's front end would run it."""

from __future__ import annotations

import asyncio
import random
from typing import Any

import shardbus

from .order import OrderState
from .show import Seat

PAUSE, LONGEST_PAUSE = 0.25, 8  # seconds; it doubles with each error
ADMITTED = 100  # buyers who choose a seat at the same time


class WaitingRoom:
    """Repeats a call until the shop has time for it, so the call must be safe to repeat.

    A RetryPolicy waits in the same way. Doing it here lets a front end tell the buyer why.
    """

    def __init__(self, timeout: float = 5) -> None:
        self._timeout = timeout
        self.refusals = 0

    async def ask(self, entity: shardbus.AsyncEntity, method: str, payload: Any) -> Any:
        backoff = PAUSE
        while True:
            try:
                return await entity.ask(method, payload, self._timeout)
            except shardbus.Overloaded as refusal:
                self.refusals += 1
                pause = max(refusal.retry_after or 0, backoff)
            except shardbus.ShardbusError as error:
                if error.retry == "no":
                    raise
                pause = backoff
            backoff = min(2 * backoff, LONGEST_PAUSE)
            # Buyers who were refused together must not come back together.
            await asyncio.sleep(pause * random.uniform(1, 1.5))


class Rush:
    """Each buyer wants any one seat, and leaves when none is free or `patience` has passed."""

    def __init__(self, bus: shardbus.AsyncClient, show: str, room: WaitingRoom,
                 patience: float = 300) -> None:
        self._bus, self._show, self._room, self._patience = bus, show, room, patience
        self._free: set[str] = set()  # as far as this front end knows; the show decides
        self._admission = asyncio.Semaphore(ADMITTED)

    async def run(self, carts: list[str]) -> dict[str, str]:
        """Returns what the buyer of each cart was told."""
        show = self._bus.entity("show", self._show)
        seats = await show.ask("map", reply_type=list[Seat], retry=shardbus.RetryPolicy())
        self._free = {seat.name for seat in seats if seat.status == "free"}
        return dict(zip(carts, await asyncio.gather(*map(self._visit, carts))))

    async def _visit(self, cart: str) -> str:
        try:
            if not await asyncio.wait_for(self._choose(cart), self._patience):
                return "sold out"
        except TimeoutError:
            return "gave up"  # nothing is charged, and a hold expires
        try:
            return await asyncio.wait_for(self._pay(cart), self._patience)
        except TimeoutError:
            return "pending"  # the order may have been placed, so this is not a failure

    async def _choose(self, cart: str) -> bool:
        # Once the seats are gone, the remaining buyers cost the show nothing.
        async with self._admission:
            while self._free:
                seats = [random.choice(list(self._free))]
                taken = await self._is_taken(cart, "choose", {"show": self._show, "seats": seats})
                self._free.difference_update(seats)
                if not taken:
                    return True
        return False

    async def _pay(self, cart: str) -> str:
        if await self._is_taken(cart, "checkout", {"card": "visa"}):
            return "hold expired"
        with self._bus.entity("order", cart).watch("get", reply_type=OrderState) as watch:
            order: OrderState = await watch.next_async()
            while not order.finished:
                order = await watch.next_async()
        return order.status.value

    async def _is_taken(self, cart: str, method: str, payload: dict[str, Any]) -> bool:
        try:
            await self._room.ask(self._bus.entity("cart", cart), method, payload)
        except shardbus.Rejected as rejected:
            if rejected.reason != "seat_taken":
                raise
            return True
        return False
