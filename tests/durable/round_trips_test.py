"""A lone write costs one round trip to the database."""

import pytest
import shardbus
from daemons import PATIENCE, Daemon
from nodes import LONG_LEASE
from proxy import Proxy

WRITES = 40
OPTIONS = {"no id": lambda number: {},
           "given id": lambda number: {"operation": f"write-{number}"},
           "generated id": lambda number: {"retry": shardbus.RetryPolicy()}}


class RoundTrips(Proxy):
    """Counts how often a client begins to send after the server has spoken."""

    count = 0

    def opened(self, connection):
        connection.sending = False

    def forwarding(self, connection, inbound, data):
        if data and inbound and not connection.sending:
            self.count += 1
        connection.sending = inbound


@pytest.mark.parametrize("persistence", ["state", pytest.param("events", marks=pytest.mark.full)])
def test_a_lone_write_takes_one_round_trip(database, persistence):
    with RoundTrips(database.server.port) as proxy, \
            Daemon("--store", database.url_with(proxy.port), "--builtin-persistence", persistence,
                   *LONG_LEASE) as node, \
            shardbus.connect(node.ready().address, timeout=PATIENCE) as bus:
        for name, options in OPTIONS.items():
            counter, trips = bus.entity("counter", name), []
            for number in range(1, WRITES + 1):
                before = proxy.count
                assert counter.ask("add", {"amount": 1}, PATIENCE, **options(number)) == number
                trips.append(proxy.count - before)
            # The node's periodic calls and new connections only add to a count.
            assert min(trips[2:]) == 1, (name, trips)
