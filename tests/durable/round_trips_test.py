"""A lone write costs one round trip to the database."""

import re

import pytest
import shardbus
from daemons import PATIENCE, Daemon
from nodes import LONG_LEASE
from proxy import Proxy

WRITES = 40
OPTIONS = {"no id": lambda number: {},
           "given id": lambda number: {"operation": f"write-{number}"},
           "generated id": lambda number: {"retry": shardbus.RetryPolicy()}}
# What a node runs periodically, or once for a new connection, type or shard.
HOUSEKEEPING = re.compile(r"pg_class|shardbus\.(directory|find_due|meta|prune|renew|server_run"
                          r"|migrations|types|add_type|acquire_mapped)\b")


class RoundTrips(Proxy):
    """Lists the requests that a client begins after the server has spoken.

    Each is its SQL, or None for a login, for a connection's first preparation of a statement, and
    for a read of the node's own documents, such as the list of subscriptions.
    """

    def __init__(self, port):
        self.requests = []
        super().__init__(port)

    def opened(self, connection):
        connection.sending, connection.prepared = False, {}

    def forwarding(self, connection, inbound, data):
        if data and inbound and not connection.sending:
            self.requests.append(statement(data, connection.prepared))
        connection.sending = inbound


def statement(message, prepared):
    kind, fields = message[:1], message[5:].decode("latin-1").split("\0")
    if kind in b"\0pX":  # start-up, password, termination
        return None
    if kind == b"P" and fields[0] and fields[0] not in prepared:
        prepared[fields[0]] = fields[1]
        return None
    sql = prepared[fields[1]] if kind == b"B" else " ".join(fields[:2])
    names_a_counter = any(name.encode() in message for name in OPTIONS)
    return None if "shardbus.load(" in sql and not names_a_counter else sql


@pytest.mark.parametrize("persistence", ["state", pytest.param("events", marks=pytest.mark.full)])
def test_a_lone_write_takes_one_round_trip(database, persistence):
    with RoundTrips(database.server.port) as proxy, \
            Daemon("--store", database.url_with(proxy.port), "--builtin-persistence", persistence,
                   *LONG_LEASE) as node, \
            shardbus.connect(node.ready().address, timeout=PATIENCE) as bus:
        for name, options in OPTIONS.items():
            counter, trips = bus.entity("counter", name), []
            for number in range(1, WRITES + 1):
                before = len(proxy.requests)
                assert counter.ask("add", {"amount": 1}, PATIENCE, **options(number)) == number
                trips.append(proxy.requests[before:])
            assert any("shardbus.load(" in (sql or "") for sql in trips[0]), "it is loaded first"
            own = [[sql for sql in trip if sql and not HOUSEKEEPING.search(sql)]
                   for trip in trips[1:]]
            for number, statements in enumerate(own, 2):
                assert len(statements) == 1, f"{name}, write {number}: {statements}"
            assert min(map(len, trips)) == 1, f"{name}: each write causes housekeeping: {trips}"
