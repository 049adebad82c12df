"""What a node that has just joined tells a client that wants to repeat an older ask."""

import json


def deduplicates(node, **more):
    done = node.ctl("--json", "ask", "$node", "", "deduplicates",
                    json.dumps({"since_ms": 3_600_000, **more}))
    if done.returncode != 0:
        return json.loads(done.stderr)["error"]["name"]
    return json.loads(done.stdout)["reply"]


def test_only_asks_to_durable_types_may_be_repeated(cluster, database):
    durable = ("--store", database.new_database(), "--builtin-persistence=state")
    first, joiner = (cluster.add(name, *durable) for name in ("first", "joiner"))
    without_store = cluster.add("without-store", "--builtin-types=false")
    for node in (joiner, without_store):
        cluster.wait(via=node)
        assert deduplicates(node, type="counter") is True
        assert deduplicates(node, type="echo") is False
        assert deduplicates(node) is False
    assert deduplicates(joiner, type="unhosted") == "not_ready"
    assert deduplicates(without_store, type="unhosted") is False
    assert deduplicates(first, type="unhosted") is True
