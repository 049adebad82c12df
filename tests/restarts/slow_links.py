"""usage: slow_links.py SECONDS PORT:TARGET ...

Forwards loopback ports, and delays every byte by that time in each direction. It is a process of
its own, because sharing an interpreter with the load would add to the delay.
"""

import asyncio
import contextlib
import functools
import sys
import time


async def carry(source: asyncio.StreamReader, sink: asyncio.StreamWriter, delay: float) -> None:
    chunks = asyncio.Queue(4096)

    async def deliver() -> None:
        while True:
            due, data = await chunks.get()
            await asyncio.sleep(due - time.monotonic())
            if not data:
                return sink.close()
            if not sink.is_closing():
                sink.write(data)
                with contextlib.suppress(OSError):
                    await sink.drain()

    delivering = asyncio.create_task(deliver())
    with contextlib.suppress(OSError):
        while data := await source.read(1 << 16):
            await chunks.put((time.monotonic() + delay, data))
    await chunks.put((time.monotonic() + delay, b""))
    await delivering


_OPEN: set[asyncio.Task] = set()  # the loop alone does not keep a task alive


async def serve(target: int, delay: float, near_in, near_out) -> None:
    _OPEN.add(task := asyncio.current_task())
    task.add_done_callback(_OPEN.discard)
    with contextlib.closing(near_out), contextlib.suppress(OSError):
        far_in, far_out = await asyncio.open_connection("127.0.0.1", target)
        await asyncio.gather(carry(near_in, far_out, delay), carry(far_in, near_out, delay))


async def main(delay: str, *pairs: str) -> None:
    for pair in pairs:
        port, target = map(int, pair.split(":"))
        await asyncio.start_server(functools.partial(serve, target, float(delay)), "127.0.0.1",
                                   port)
    print("ready", flush=True)
    await asyncio.to_thread(sys.stdin.read)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
