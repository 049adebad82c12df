"""The conformance runner of the Python package."""

import asyncio
import dataclasses
import json
import os
import sys
import time

import msgpack
import shardbus
import zmq
from entities import Journal, Ledger, Probe, write
from model_entity import model_type
from orders import Listing, order_type
from scripted import gate, scripted_types
from value_entities import Account, Showcase

CLIENTS, WORKERS, GROUPS, WATCHES = {}, {}, {}, {}


def payload_of(command):
    return msgpack.unpackb(bytes.fromhex(command.get("payload", "c0")), strict_map_key=False)


def entity_of(command):
    entity_id = command["id"] if "id" in command else bytes.fromhex(command["id_hex"])
    return CLIENTS[command["client"]].entity(command["type"], entity_id)


def picked(command, *names):
    return {name: command[name] for name in names if name in command}


def retry_of(command):
    return shardbus.RetryPolicy() if command.get("retry") else None


def failure(error):
    if isinstance(error, shardbus.Undelivered):
        return {"error": "undelivered", "text": str(error)}
    if isinstance(error, shardbus.ShardbusError):
        rejection = ({"reason": error.reason, "details": msgpack.packb(error.details).hex()}
                     if isinstance(error, shardbus.Rejected) else {})
        return {"error": error.name, "code": error.code, "text": str(error),
                "may_have_happened": error.may_have_happened, "cause": error.cause, **rejection}
    cancelled = isinstance(error, asyncio.CancelledError)
    return {"error": "cancelled" if cancelled else "runner", "text": repr(error)}


async def connect(command, timeout):
    CLIENTS[command["client"]] = await shardbus.connect_async(
        command["addresses"], timeout=timeout,
        **picked(command, "name", "client_key", "server_key"))


async def close(command, _):
    await CLIENTS.pop(command["client"]).aclose()


async def ask(command, timeout, call=shardbus.AsyncEntity.ask):
    if "cancel_after_ms" in command:
        asyncio.get_running_loop().call_later(command["cancel_after_ms"] / 1000,
                                              asyncio.current_task().cancel)
    value = await call(entity_of(command), command["method"], payload_of(command), timeout,
                       command.get("operation"), retry=retry_of(command))
    return {"value": msgpack.packb(value).hex()}


async def enqueue(command, timeout):
    return await ask(command, timeout, shardbus.AsyncEntity.enqueue)


async def begin(command, timeout):
    GROUPS[command["name"]] = [asyncio.create_task(ask(command, timeout))
                               for _ in range(command["count"])]


async def cancel(command, _):
    tasks = GROUPS.pop(command["name"])
    for task in tasks:
        task.cancel()
    ends = await asyncio.gather(*tasks, return_exceptions=True)
    return {"results": [failure(end) if isinstance(end, BaseException) else {} for end in ends]}


async def open_gate(command, _):
    gate(command["name"]).set_result(None)


async def tell(command, timeout):
    entity, payload = entity_of(command), payload_of(command)
    for accepted in range(command["count"]):
        try:
            await entity.tell_wait(command["method"], payload, timeout, command.get("operation"))
        except shardbus.ShardbusError as error:
            return {"accepted": accepted, **failure(error)}
    return {"accepted": command["count"]}


async def flush(command, timeout):
    await CLIENTS[command["client"]].flush(timeout)


async def read(command, _):
    if command["action"] == "query":
        rows = CLIENTS[command["client"]].query(
            command["type"], view_type=Listing, timeout=60,
            **picked(command, "where", "order_by", "descending", "limit"))
        return {"items": [[row.id, [row.view.total, row.view.at.timestamp()]]
                          async for row in rows][:command["count"]]}
    name, action = command["name"], command["action"]
    if action == "next":
        record = await WATCHES[name].next_async()
        return {"items": [[record["total"], record["at"].seconds]]}
    if action == "watch":
        WATCHES[name] = entity_of(command).watch(command["method"], 100)
    else:
        WATCHES.pop(name).close()
    return None


async def load(command, timeout):
    entities = [entity_of({**command, "id": f"{command['id']}{index}"})
                for index in range(command["entities"])]
    method, payload, retry = command["method"], payload_of(command), retry_of(command)
    numbers = iter(range(command["count"]))

    async def lane():
        for number in numbers:
            await entities[number % len(entities)].ask(method, payload, timeout, retry=retry)

    began = time.perf_counter()
    await asyncio.gather(*(lane() for _ in range(command["in_flight"])))
    return {"seconds": time.perf_counter() - began}


async def bare(command, _):
    """Blocks: pyzmq's plain sockets are faster than its asyncio ones."""
    payload, count, window = payload_of(command), command["count"], command["in_flight"]
    pack = msgpack.Packer().pack
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket:
        socket.connect(command["address"])
        began = time.perf_counter()
        for number in range(count + window):
            if number >= window:
                msgpack.unpackb(msgpack.unpackb(socket.recv())[11])
            if number < count:
                socket.send(pack([2, 1, number, "echo", b"e", "echo", None, None, 5000, 0, None,
                                  pack(payload)]))
        return {"seconds": time.perf_counter() - began}


async def host(command, timeout):
    classes = [Showcase, Account] if command.get("values") else [Probe, Ledger, Journal]
    if "scripted" in command:
        classes = scripted_types(command["scripted"], **picked(command, "max_concurrency"))
    if "orders" in command:
        classes = [order_type(command["orders"])]
    if "model" in command:
        classes = [model_type(spec) for spec in command["model"]]
    worker = shardbus.Worker(command["addresses"], classes,
                             **picked(command, "client_key", "server_key"))
    WORKERS[command["worker"]] = await asyncio.to_thread(worker.start, timeout)


async def stop(command, timeout):
    exact = command.get("deadline_ms", 0) / 1000
    report = await asyncio.to_thread(WORKERS[command["worker"]].stop, exact or timeout or 30)
    WORKERS.pop(command["worker"], None)
    if exact and not dataclasses.replace(report, lost_states={}).clean:
        raise shardbus.UncleanStop(str(report))


ACTIONS = {action.__name__: action
           for action in (connect, close, ask, enqueue, begin, cancel, tell, flush, load, bare,
                          host, stop, read)}
ACTIONS["open"] = open_gate


async def perform(command):
    try:
        with shardbus.trace_context(command.get("traceparent"), command.get("tracestate")):
            result = await ACTIONS[command["do"]](command, command.get("timeout_ms", 0) / 1000)
    except (Exception, asyncio.CancelledError) as error:
        result = failure(error)
    write({"n": command["n"], **(result or {})})


async def main():
    tasks = set()
    while line := await asyncio.to_thread(sys.stdin.readline):
        task = asyncio.create_task(perform(json.loads(line)))
        tasks.add(task)
        task.add_done_callback(tasks.discard)
    os._exit(0)  # handlers may still be sleeping


if __name__ == "__main__":
    asyncio.run(main())
