"""Web applications and an entity for process_models_test.py. The client is made on import."""

import asyncio
import multiprocessing
import os
import signal

import shardbus

BUS = shardbus.connect(os.environ["SHARDBUS_NODE"], timeout=30)


def add(name):
    return BUS.entity("counter", name).ask("add", {"amount": 1}, 30)


def wsgi(request, respond):
    respond("200 OK", [])
    return [b"%d" % add(request["PATH_INFO"])]


async def asgi(request, _receive, send):
    total = await BUS.entity("counter", request["path"]).ask_async("add", {"amount": 1}, 30)
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": b"%d" % total})


def wait_for_the_end(started):
    started.send(None)
    started.recv()


@shardbus.host("parent", 1)
class Parent:
    def __init__(self, ctx):
        self.ctx = ctx

    def compute(self, how):
        with multiprocessing.get_context(how).Pool(2) as pool:
            return sorted(pool.map(add, [self.ctx.id] * 4))

    def terminate(self):
        ours, theirs = multiprocessing.Pipe()
        child = multiprocessing.get_context("fork").Process(target=wait_for_the_end, args=[theirs])
        child.start()
        ours.recv()
        child.terminate()
        child.join()
        return child.exitcode

    def terminate_at_once(self, count):
        """Returns how many children died of it, up to the first one that did not."""
        for done in range(count):
            ours, theirs = os.pipe()
            if not (child := os.fork()):
                try:
                    os.read(ours, 1)
                finally:
                    os._exit(0)
            os.kill(child, signal.SIGTERM)
            os.write(theirs, b"x")
            os.close(ours)
            os.close(theirs)
            if os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) != -signal.SIGTERM:
                return done
        return count

    def add(self):
        return self.ctx.entity("counter", self.ctx.id).ask("add", {"amount": 1})

    async def add_async(self):
        counter = self.ctx.entity("counter", self.ctx.id)
        async with asyncio.timeout(30), asyncio.TaskGroup() as group:
            task = group.create_task(counter.ask_async("add", {"amount": 1}))
        return task.result()

    def fail(self, text):
        raise ValueError(text)
