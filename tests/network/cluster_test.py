"""Clusters whose nodes use host names, IPv6, wildcards and mapped ports."""

import contextlib
import signal
import socket

import pytest
import shardbus
from cluster import Cluster
from daemons import PATIENCE, Daemon, ctl
from ports import free_port
from proxy import Proxy
from raw_peer import ask_or_raise
from waiting import wait_until


def has_ipv6():
    with contextlib.suppress(OSError), socket.create_server(("::1", 0), family=socket.AF_INET6):
        return True
    return False


needs_ipv6 = pytest.mark.skipif(not has_ipv6(), reason="this machine has no IPv6 loopback")


class NamedCluster(Cluster):
    """Nodes that talk TCP, each joining through the first."""

    def join(self, *flags, name=None, listen="127.0.0.1:0"):
        """Gives the daemon once all nodes are ready."""
        seeds = [self.first.daemon.address] if self.nodes else []
        node = self.add(name or f"n{len(self.nodes)}", *flags, listen=listen, seeds=seeds)
        node.address = node.daemon.address
        self.wait()
        return node.daemon

    def wait_at(self, address, members):
        done = ctl("--timeout", "30s", "wait", "--members", str(members), node=address,
                   env=self.env)
        assert done.returncode == 0, done.stderr


@pytest.fixture
def cluster(dns):
    with NamedCluster("--unix-sockets", "no", "--leave-timeout", "1h", env=dns.env) as nodes:
        yield nodes


def literal(node):
    return "tcp://127.0.0.1:" + node.address.rpartition(":")[2]


def add_to_counters(address, ids):
    with shardbus.Client(address) as client:
        return [client.entity("counter", one).ask("add", {"amount": 1}, PATIENCE) for one in ids]


def downed_itself(node):
    return any("membership.down_self" in line for line in node.lines())


IDS = [f"c{i}" for i in range(60)]


@pytest.mark.full
@pytest.mark.parametrize("death_proof", ["yes", "no"])
def test_survivors_keep_their_state_when_a_dead_node_has_a_stalled_name(cluster, dns, death_proof):
    for name in "abc":
        dns.set(f"{name}.test", "127.0.0.1")
        cluster.join("--advertise", f"{name}.test", "--death-proof", death_proof, name=name)
    a, b, c = (node.daemon for node in cluster)
    add_to_counters(literal(a), IDS)
    with shardbus.Client(literal(a)) as client:
        node = client.entity("$node", "")
        kept = [one for one in IDS
                if node.ask("where", {"type": "counter", "id": one.encode()})["owner"] != "c"]
    assert 0 < len(kept) < len(IDS)
    dns.set("c.test", "stall")
    c.send(signal.SIGKILL)
    wait_until(lambda: ask_or_raise(literal(a), "$node", "", "status")["members"] < 3,
               "the removal of c")
    cluster.wait_at(literal(a), 2)
    assert add_to_counters(literal(b), kept) == [2] * len(kept)
    assert not downed_itself(a) and not downed_itself(b)
    assert dns.threads() == {"sb-resolve"}
    b.send(signal.SIGTERM)
    assert b.wait() == 0, "a stalled lookup must not hold up the exit"


@pytest.mark.parametrize("answer", [
    "::1 127.0.0.1", *(pytest.param(one, marks=pytest.mark.full) for one in ("stall", ""))])
def test_the_younger_of_two_named_nodes_takes_over(cluster, dns, answer):
    dns.set("localhost", "::1 127.0.0.1")
    older, younger = (cluster.join("--advertise", "localhost") for _ in range(2))
    dns.set("localhost", answer)
    older.send(signal.SIGKILL)
    younger.wait_for_log("connection refused")
    cluster.wait_at(literal(younger), 1)
    assert add_to_counters(literal(younger), IDS) == [1] * len(IDS)
    assert not downed_itself(younger)


@pytest.mark.full
def test_nodes_join_although_the_first_record_of_each_is_dead(cluster, dns):
    dns.set("db.test", "127.0.0.9 127.0.0.1")
    first, second = (cluster.join("--advertise", "db.test") for _ in range(2))
    assert add_to_counters(literal(first), IDS) == [1] * len(IDS)
    assert add_to_counters(literal(second), IDS) == [2] * len(IDS)


@pytest.mark.full
def test_a_name_that_does_not_resolve_is_logged_and_joins_once_it_does(cluster, dns):
    first = cluster.join()
    with Daemon("--advertise", "late.test", "--seeds", first.address, env=dns.env) as late:
        first.wait_for_log("the name late.test cannot be resolved")
        dns.set("late.test", "127.0.0.1")
        late.ready()
        cluster.wait_at(first.address, 2)


@needs_ipv6
def test_ipv6_and_ipv4_nodes_form_one_cluster(cluster):
    first = cluster.join(listen="tcp://[::1]:0")
    assert first.address.startswith("tcp://[::1]:")
    second = cluster.join()
    third = cluster.join(listen="[::1]:0")
    assert add_to_counters(second.address, IDS) == [1] * len(IDS)
    first.send(signal.SIGKILL)
    # The survivor that is refused first tells the other, which then stops probing.
    wait_until(lambda: any("connection refused" in line for line in second.lines() + third.lines()),
               "a survivor is refused")
    cluster.wait_at(second.address, 2)


@needs_ipv6
def test_the_ipv6_wildcard_serves_both_families(cluster):
    node = cluster.join("--advertise", "::1", listen="[::]:0")
    cluster.wait_at(literal(node), 1)


@pytest.mark.full
@needs_ipv6
def test_a_dual_stack_name_can_be_listen_address_and_first_seed(cluster, dns):
    dns.set("localhost", "::1 127.0.0.1")
    address = f"tcp://localhost:{free_port()}"
    cluster.join("--seeds", address, listen=address)
    cluster.join(listen="localhost:0")
    cluster.wait_at(address, 2)


@pytest.mark.full
def test_wildcard_peer_ports_and_long_hosts_need_no_further_option(cluster, dns):
    first = cluster.join("--peer-listen", "0.0.0.0:0", "--gossip-listen", "*:0")
    assert first.fields["peer"].startswith("tcp://127.0.0.1:")
    host = ".".join(["x" * 48] * 5)
    dns.set(host, "127.0.0.1")
    cluster.join("--advertise", host)
    assert add_to_counters(first.address, IDS) == [1] * len(IDS)


def test_a_node_behind_mapped_ports_joins_and_serves(cluster):
    first = cluster.join()
    outer, inner = free_port(), free_port()
    for offset in range(3):
        cluster.enter_context(Proxy(inner + offset, outer + offset, host="127.0.0.2"))
    mapped = cluster.join("--advertise", f"127.0.0.2:{outer}", listen=f"127.0.0.1:{inner}")
    assert [mapped.fields[key] for key in ("listen", "peer", "gossip")] == [
        f"tcp://127.0.0.2:{outer + offset}" for offset in range(3)]
    assert add_to_counters(first.address, IDS) == [1] * len(IDS)
    assert add_to_counters(mapped.address, IDS) == [2] * len(IDS)
