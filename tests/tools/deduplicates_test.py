"""What a node that has just joined tells a client that wants to repeat an older ask."""

import json

from daemons import Daemon, ctl


def deduplicates(node, **more):
    done = ctl("--json", "ask", "$node", "", "deduplicates",
               json.dumps({"since_ms": 3_600_000, **more}), node=node.address)
    if done.returncode != 0:
        return json.loads(done.stderr)["error"]["name"]
    return json.loads(done.stdout)["reply"]


def test_only_asks_to_durable_types_may_be_repeated(database):
    durable = ("--store", database.url, "--builtin-persistence=state")
    with (Daemon(*durable) as first,
          Daemon(*durable, "--seeds", first.ready().address) as joiner,
          Daemon("--builtin-types=false", "--seeds", first.address) as without_store):
        for node in (joiner.ready(), without_store.ready()):
            assert ctl("wait", "--members=3", "--timeout=30s", node=node.address).returncode == 0
            assert deduplicates(node, type="counter") is True
            assert deduplicates(node, type="echo") is False
            assert deduplicates(node) is False
        assert deduplicates(joiner, type="unhosted") == "not_ready"
        assert deduplicates(without_store, type="unhosted") is False
        assert deduplicates(first, type="unhosted") is True
