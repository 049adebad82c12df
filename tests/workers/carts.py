"""The worker of this suite: carts.py OPTIONS_AS_JSON. It works in the test's folder."""

import ctypes
import json
import logging
import os
import pathlib
import signal
import sys
import time

import shardbus

PR_SET_PDEATHSIG = 1


def note(name, text):
    """Leaves a trace that neither a rollback nor a crash removes."""
    with open(name, "a", encoding="utf-8") as file:
        file.write(f"{text}\n")


class Cart:
    def __init__(self, ctx):
        self.ctx = ctx
        self.count, self.notes = 0, []

    def save(self):
        return [self.count, self.notes]

    def load(self, state):
        self.count, self.notes = state

    def add(self):
        self.count += 1
        return self.count

    def step(self, number):
        if number != self.add():
            self.notes.append(f"message {number} came as number {self.count}")
        return self.count

    @shardbus.read_only
    def get(self):
        return {"count": self.count, "notes": self.notes, "pid": os.getpid()}

    def send(self, to, method, payload=None, kind="cart"):
        self.ctx.entity(kind, to).tell(method, payload)

    def remind(self, method, seconds, periodic=False, payload=None):
        setter = self.ctx.set_periodic_reminder if periodic else self.ctx.set_reminder
        setter(method, seconds, method, payload)

    async def work(self, seconds, then_ask=None):
        """Lasts so long after the test has made the file `go`."""
        note("started", self.ctx.id)
        while not pathlib.Path("go").exists():
            await self.ctx.sleep(0.05)
        await self.ctx.sleep(seconds)
        if then_ask:
            await self.ctx.entity("cart", then_ask).ask_async("add", timeout=60)
        return self.add()

    def hang(self):
        note("started", self.ctx.id)
        time.sleep(3600)

    def keep_lock(self, seconds):
        ctypes.PyDLL(None).sleep(seconds)  # PyDLL keeps the interpreter lock during the call

    async def tick(self, seconds=0):
        await self.ctx.sleep(seconds)  # the longer, the more are running when a worker dies
        self.add()

    def poison(self):
        time.sleep(0.05)
        os.kill(os.getpid(), signal.SIGKILL)

    def flaky(self, failures):
        note(self.ctx.id, self.ctx.message_id)
        if len(pathlib.Path(self.ctx.id).read_text().split()) <= failures:
            raise ConnectionError("the service is down")
        self.add()


class Hooked(Cart):
    @shardbus.on_dead_letter
    def given_up(self, letter: shardbus.DeadLetter):
        self.notes.append(vars(letter))


class Retrying(Cart):
    @shardbus.redelivery(shardbus.Redelivery(max_attempts=2, backoff=0.01))
    def impatient(self, failures):
        self.flaky(failures)

    def refuse(self):
        note(self.ctx.id, self.ctx.message_id)
        raise shardbus.Rejected("sold_out")


class Waiting(Cart):
    port, woken = None, False

    def park(self, reply: shardbus.ReplyPort):
        self.port = reply

    async def wait(self):
        note("started", self.ctx.id)
        while not self.woken:
            await self.ctx.sleep(0.05)
        return "woken"

    @shardbus.reentrant
    async def wake(self):
        self.woken = True
        if self.port:
            self.port.send("woken")


class Batching(Cart):
    def send_all(self, numbers):
        for number in numbers:
            self.send("batch", "take", number)

    @shardbus.batch
    def take(self, numbers):
        """0 always fails, and 2 fails once without an exception."""
        self.notes += [12 // number for number in numbers]
        first = 2 in numbers and not pathlib.Path("failed").exists()
        if first:
            note("failed", 2)
        return [ValueError("for now") if first and number == 2 else None for number in numbers]


class Unloadable(Cart):
    def load(self, state):
        raise ValueError("a fault of this release")


class NewMethod(Cart):
    def add_ten(self):
        self.count += 10
        return self.count


class NewFormat(Cart):
    def save(self):
        return {"count": self.count, "notes": self.notes}

    def load(self, state):
        self.count, self.notes = state["count"], state["notes"]

    def upgrade_state(self, version, state):
        return {"count": state[0], "notes": state[1]}


def main(addresses, parts=(), max_pause=None, stop_timeout=30, attempts=None, threads=4,
         forks=0, **options):
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    cls = type("Release", (*(globals()[name] for name in parts), Cart), {})
    policy = attempts and shardbus.Redelivery(max_attempts=attempts, backoff=0.01)
    hosted = shardbus.host("cart", redelivery=policy, slow_handler=None, **options)(cls)
    worker = shardbus.Worker(addresses, [hosted], max_pause=max_pause, threads=threads)
    for _ in range(forks):  # each child serves until it dies, and at last the parent does
        if os.fork() == 0:
            ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
            break
        os.wait()
    worker.run(60, stop_timeout=stop_timeout)


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
