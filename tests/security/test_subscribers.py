"""The rights that subscribing, and looking at subscriptions, need."""

import pytest
import shardbus
from daemons import PATIENCE
from keyed import fixture_keys, reload  # noqa: F401
from waiting import wait_until


@shardbus.define("audit", shards=1)
class Audit:
    state: int

    @shardbus.subscribes("counter")
    def record(self, item):
        raise ValueError("a private detail")


def test_a_subscriber_needs_follow_and_its_errors_need_admin(keys):
    worker, monitor = keys.admit("worker", host=["audit"]), keys.admit("monitor", monitor=True)
    with keys.daemon("--store=memory", "--builtin-persistence=events") as node:
        def row(key=None):
            rows = keys.ctl_json("subscriptions", node=node.address, key=key)["subscriptions"]
            return rows[0] if rows else {}

        node.ready()
        with (pytest.raises(shardbus.ShardbusError, match="may not follow counter"),
              shardbus.Worker(node.address, [Audit], **keys.client(worker))):
            pass
        keys.change("worker", follow=["counter"])
        reload(node)
        with (shardbus.Worker(node.address, [Audit], **keys.client(worker)),
              shardbus.connect(node.address, **keys.client()) as bus):
            bus.entity("counter", "ann").ask("add", {"amount": 1}, PATIENCE)
            wait_until(lambda: row(monitor).get("parked") == 1)
            assert row(monitor)["failures"] == []
            assert "a private detail" in row()["failures"][0]["error"]
            assert "admin = true" in keys.ctl("subscriptions", "pause", "audit", "counter",
                                              node=node.address, key=monitor).stderr
            keys.change("worker", follow=[])
            reload(node)
            wait_until(lambda: row()["state"] == "no_receiver")
