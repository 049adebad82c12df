"""Stored tells beside a broker of 0.3.0, and through a rollback to it."""

from mixed_cluster import Mixed
from waiting import wait_until

ADD = ("enqueue", "counter", "ann", "add", '{"amount": 1}')
DURABLE = ("--builtin-persistence", "state")


def test_a_rollback_keeps_the_messages_for_the_next_upgrade(new_database):
    with Mixed("--store", new_database()) as cluster:
        new = cluster.add("new", "--builtin-types", "false")
        new.ctl_json(*ADD)
        old = cluster.add("old", "--builtin-types", "false")
        cluster.wait_settled()
        for node in (old, new):
            assert "version_mismatch" in node.ctl(*ADD).stderr
        assert new.stop() == 0
        cluster.wait_settled()
        assert old.stop() == 0
        old = cluster.add("old", *DURABLE)
        assert old.ask("counter", "ann", "get") == 0
        new.start()
        wait_until(lambda: old.ask("counter", "ann", "get") == 1, "the message is delivered")
        assert old.stop() == 0
        cluster.wait_settled()
        new.ctl_json(*ADD)
