"""Concurrent senders on a background thread, while the test's thread injects faults."""

import asyncio
import concurrent.futures
import contextlib

import shardbus
from daemons import PATIENCE
from waiting import wait_until


def is_transient(error):
    return error.retry != "no" or isinstance(error, shardbus.Stopped)


class Load:
    """Each sender repeats `await step(client)`, which returns whether it succeeded.

    A sender stays with one node, so that an isolated node keeps getting requests. With `failover`
    it knows them all. With `rest`, it pauses for so many seconds after each step.
    """

    def __init__(self, cluster, step, senders, failover=False, rest=0):
        addresses = [member.address for member in cluster.members]
        self._addresses = [addresses if failover else one for one in addresses]
        self._step = step
        self._senders, self._rest = senders, rest
        self._stopping = False
        self.succeeded = 0

    def __enter__(self):
        self._thread = concurrent.futures.ThreadPoolExecutor(1)
        self._running = self._thread.submit(asyncio.run, self._run())
        return self

    def __exit__(self, failure, *_):
        self._stopping = True
        self._thread.shutdown()
        if failure is None:
            self._running.result()

    def advance(self, steps):
        """Waits until this many more steps have succeeded."""
        goal = self.succeeded + steps
        while (seen := self.succeeded) < goal:
            wait_until(lambda: self.succeeded > seen or self._running.done(), "the load advances")
            if self._running.done():
                self._running.result()

    async def _run(self):
        async with contextlib.AsyncExitStack() as stack:
            clients = [await stack.enter_async_context(
                await shardbus.connect_async(one, timeout=PATIENCE)) for one in self._addresses]
            await asyncio.gather(*(self._send(clients[number % len(clients)])
                                   for number in range(self._senders)))

    async def _send(self, client):
        while not self._stopping:
            if await self._step(client):
                self.succeeded += 1
            if self._rest:
                await asyncio.sleep(self._rest)
