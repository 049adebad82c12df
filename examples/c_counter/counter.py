"""Runs a node and a durable counter inside Python, through the C API and ctypes.

    python3 counter.py [PATH OF libshardbus.so]

It shows what a binding for any language has to do. Python programs use the package instead.
"""

import ctypes as c
import sys
from typing import Any

import msgpack

NO_SUCH_METHOD = 3  # see errors.def
PERSIST_STATE = 1


class CallError(Exception):
    """A function of the library has failed."""


def fields(kind: Any, names: str) -> list[tuple[str, Any]]:
    return [(name, kind) for name in names.split()]


class Bytes(c.Structure):
    _fields_ = [("data", c.POINTER(c.c_char)), ("size", c.c_size_t)]

    @staticmethod
    def of(data: bytes) -> Bytes:
        return Bytes(c.create_string_buffer(data), len(data))

    def read(self) -> bytes:
        return c.string_at(self.data, self.size)


Handle = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_void_p, c.c_char_p, Bytes)
Create = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_void_p, c.POINTER(c.c_void_p))
Destroy = c.CFUNCTYPE(None, c.c_void_p)
Save = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_void_p)
Load = c.CFUNCTYPE(c.c_int, c.c_void_p, c.c_void_p, Bytes)


class Sized(c.Structure):
    _fields_ = fields(c.c_size_t, "size")

    def __init__(self, **values: Any) -> None:
        super().__init__(size=c.sizeof(self), **values)


class NodeOptions(Sized):
    _fields_ = [
        *fields(c.c_char_p, "cluster name listen advertise seeds store node_key access_file"),
        *fields(c.c_uint32, "require_auth bootstrap min_members workers"),
        *fields(c.c_void_p, "log log_user")]


class EntityType(Sized):
    _fields_ = [
        ("name", c.c_char_p), *fields(c.c_uint32, "shard_count persistence version"),
        *fields(c.c_uint32, "snapshot_every idle_timeout_ms max_active"), ("user", c.c_void_p),
        ("create", Create), ("destroy", Destroy), ("handle", Handle), ("save", Save),
        ("load", Load), *fields(c.c_void_p, "apply on_activate on_deactivate"),
        ("read_only_methods", c.POINTER(c.c_char_p)), ("view", Save)]


class Message(Sized):
    _fields_ = [
        ("type", c.c_char_p), ("id", Bytes), ("method", c.c_char_p), ("payload", Bytes),
        *fields(c.c_uint32, "timeout_ms retry"),
        *fields(c.c_char_p, "operation traceparent tracestate")]


class Query(Sized):
    _fields_ = [
        ("type", c.c_char_p), ("where", c.c_void_p), ("where_count", c.c_size_t),
        ("order_by", c.c_char_p), *fields(c.c_uint32, "descending page_size"),
        *fields(c.c_uint64, "timeout_ms limit")]


class Row(c.Structure):
    _fields_ = fields(Bytes, "id view")


def packed(value: object) -> Bytes:
    return Bytes.of(msgpack.packb(value))


def counter_type(library: c.CDLL) -> EntityType:
    states: dict[int, dict[str, int]] = {}

    def create(_user: int, _context: int, entity: Any) -> int:
        state = {"total": 0}
        states[id(state)] = state
        entity[0] = id(state)
        return 0

    def handle(entity: int, context: int, method: bytes, payload: Bytes) -> Any:
        if method == b"add":
            amount = msgpack.unpackb(payload.read())
            if amount < 0:
                return library.shardbus_reject(c.c_void_p(context), b"negative",
                                               packed({"amount": amount}))
            states[entity]["total"] += amount
        elif method != b"get":
            return NO_SUCH_METHOD
        return library.shardbus_set_result(c.c_void_p(context), packed(states[entity]["total"]))

    def save(entity: int, context: int) -> Any:
        return library.shardbus_set_result(c.c_void_p(context), packed(states[entity]))

    def load(entity: int, _context: int, state: Bytes) -> int:
        states[entity].update(msgpack.unpackb(state.read()))
        return 0

    return EntityType(name=b"counter", shard_count=4, persistence=PERSIST_STATE,
                      create=Create(create), destroy=Destroy(states.pop), handle=Handle(handle),
                      save=Save(save), load=Load(load), view=Save(save),
                      read_only_methods=(c.c_char_p * 2)(b"get", None))


def demonstrate(library: c.CDLL, store: bytes = b"memory") -> None:
    library.shardbus_last_error.restype = library.shardbus_last_rejection.restype = c.c_char_p
    library.shardbus_buffer_bytes.restype = library.shardbus_last_rejection_details.restype = Bytes
    library.shardbus_node_caller.restype = c.c_void_p

    def check(code: int) -> None:
        if code != 0:
            raise CallError(library.shardbus_last_error().decode())

    def make(function: Any, *arguments: object) -> c.c_void_p:
        out = c.c_void_p()
        check(function(*arguments, c.byref(out)))
        return out

    def take(buffer: c.c_void_p) -> object:
        value: object = msgpack.unpackb(library.shardbus_buffer_bytes(buffer).read())
        library.shardbus_buffer_free(buffer)
        return value

    def message(method: bytes, payload: object = None) -> object:
        return c.pointer(Message(type=b"counter", id=Bytes.of(b"a"), method=method,
                                 payload=packed(payload)))

    options = NodeOptions(listen=b"127.0.0.1:0", store=store)
    counter = counter_type(library)  # its callbacks must outlive the node
    node = make(library.shardbus_node_start, c.byref(options))
    try:
        check(library.shardbus_node_host(node, c.byref(counter)))
        caller = c.c_void_p(library.shardbus_node_caller(node))
        print("added:", take(make(library.shardbus_ask, caller, message(b"add", 3))))
        if library.shardbus_ask(caller, message(b"add", -1), None) != 0:
            print("rejected:", library.shardbus_last_rejection().decode(),
                  msgpack.unpackb(library.shardbus_last_rejection_details().read()))

        watch = make(library.shardbus_watch_open, caller, message(b"get"))
        print("watched:", take(make(library.shardbus_watch_next, watch, 5000)))
        library.shardbus_watch_free(watch)

        rows = make(library.shardbus_rows_open, caller, c.pointer(Query(type=b"counter")))
        while address := make(library.shardbus_rows_next, rows).value:
            row = Row.from_address(address)
            print("found:", row.id.read().decode(), msgpack.unpackb(row.view.read()))
        library.shardbus_rows_free(rows)
    finally:
        check(library.shardbus_node_close(node))


if __name__ == "__main__":
    demonstrate(c.CDLL(sys.argv[1] if len(sys.argv) > 1 else "libshardbus.so.7"))
