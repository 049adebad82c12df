"""Roles, proxies and settings that differ, on real brokers."""
import collections

from daemons import ctl, ctl_json


def owned(cluster):
    return collections.Counter(cluster.owners("counter"))


def start(cluster, *settings):
    """One broker per list of flags, named a, b, ...; gives the address of the first."""
    for name, flags in zip("abcdef", settings):
        cluster.add(name, *flags)
    cluster.wait(types=["counter"])
    return cluster.address


def test_a_node_without_the_role_and_a_proxy_only_route(cluster):
    web = ["--builtin-role", "web"]
    node = start(cluster, web, [*web, "--roles", "web,batch", "--zone", "north", "--capacity", "3"],
                 [*web, "--roles", "web", "--proxy", "on"])
    assert owned(cluster) == {"b": 256}
    done = ctl("ask", "counter", "x", "add", '{"amount": 3}', node=node)
    assert done.returncode == 0 and done.stdout.strip() == "3", done.stderr
    members = {one["name"]: one for one in ctl_json("members", node=node)}
    assert members["b"]["roles"] == ["batch", "web"] and members["b"]["zone"] == "north"
    assert members["b"]["capacity"] == 3 and members["a"]["capacity"] == 1
    assert len({one["version"] for one in members.values()}) == 1 and members["a"]["version"]


def test_a_broker_without_types_is_a_proxy(cluster):
    node = start(cluster, [], ["--builtin-types", "off"])
    assert owned(cluster) == {"a": 256}
    members = {one["name"]: one for one in ctl_json("members", node=node)}
    other = members["b"]["front"]
    done = ctl("ask", "counter", "x", "add", '{"amount": 2}', node=other)
    assert done.returncode == 0 and done.stdout.strip() == "2", done.stderr


def test_capacity_shares_the_shards(cluster):
    weighted = ["--builtin-placement", "weighted"]
    start(cluster, weighted, [*weighted, "--capacity", "3"])
    assert owned(cluster) == {"a": 64, "b": 192}


def test_other_settings_are_refused_with_both_values(cluster):
    start(cluster, [])
    other = cluster.define("b", "--builtin-placement", "ring").start(wait=False).daemon
    # Which type is named depends on whether it hosts them before or after it has joined.
    other.wait_for_log("': the cluster has least-shards, node 'b' "
                       "has ring; set TypeOptions::placement (of the built-in types: "
                       "builtin_placement)")

