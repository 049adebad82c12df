"""Schema 7 beside a broker of 0.3.0, and the way back of lib/docs/deploy/upgrading.md."""

import collections

from enqueue_rollback_test import DURABLE, Mixed
from postgres import Postgres
from slot_calls import KEEP_LOG, SlotCalls

CALLERS = [f"c{number % 300}" for number in range(900)]


def test_an_older_broker_recognises_the_repeats_of_logged_calls():
    calls = SlotCalls(CALLERS)
    with Postgres() as server, Mixed("--store", server.url, *DURABLE) as cluster:
        old = cluster.add("old")
        replies = calls.send(old.address, 0)
        new = cluster.add("new")
        cluster.wait_settled()
        assert server.sql("SELECT max(version) FROM shardbus.migrations") == [["7"]]
        server.sql(KEEP_LOG)
        old.ctl_json("drain", "old")
        beside_old = SlotCalls([f"d{number}" for number in range(900)])
        assert beside_old.send(new.address, 0) == beside_old.send(old.address, 0, repeat=True)
        assert server.sql("SELECT count(*) FROM shardbus.operation_log") == [["0"]]
        old.ctl_json("uncordon", "old")
        assert new.ctl("purge", "counter", "c0").returncode != 0
        assert old.stop() == 0
        assert calls.send(new.address, 0, repeat=True) == replies
        for use, end in ((1, new.stop), (2, new.kill)):
            replies = calls.send(new.address, use)
            assert server.sql("SELECT count(*) > 0 FROM shardbus.operation_log") == [["t"]]
            end()
            old.start()
            assert calls.send(old.address, use, repeat=True) == replies
            assert old.stop() == 0
            new.start()
        expected = collections.Counter(CALLERS * 3)
        assert {name: new.ask("counter", name, "get") for name in expected} == expected
