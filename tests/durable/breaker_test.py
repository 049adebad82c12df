"""The settings of the circuit breaker."""

import msgpack
from daemons import Daemon, ctl_json
from waiting import wait_until


def test_the_breaker_opens_only_after_its_number_of_failures(database):
    def status(node):
        return ctl_json("ask", "$node", "", "store_status", node=node.address)["reply"]["data"]

    def health(node):
        return msgpack.unpackb(bytes.fromhex(status(node)["$bin"]))

    flags = ("--store", database.url, "--store-breaker-failures")
    name = database.url.rpartition("/")[2]
    with Daemon(*flags, "30", "--store-breaker-backoff-max", "1ms") as hasty, \
            Daemon(*flags, "1000", "--store-breaker-backoff", "800ms") as patient:
        hasty.ready()
        patient.ready()
        database.server.sql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS false")
        try:
            database.server.sql("SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity "
                                f"WHERE datname = '{name}'")
            hasty.wait_for_log("store.disconnected")
            wait_until(lambda: "cannot connect" in health(patient)["last_error"], "a failure")
            assert health(patient)["available"]
        finally:
            database.server.sql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS true")
        hasty.wait_for_log("store.reconnected")
