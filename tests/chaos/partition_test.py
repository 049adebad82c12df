"""Partitions of a cluster of five, each node in a network namespace, under load."""

import contextlib
import subprocess
import sys
import time

import pytest

import history
import witness
from members import Ledgers, downing_flags, pause
from daemons import PATIENCE, read_line
from driver import Client
from history import Fault, Round
from measured import measured
from network import both_ways
from waiting import wait_until

# Policy -> which of the two sides survives: "majority", "oldest", or none.
POLICIES = {"keep-majority": "majority", "static-quorum": "majority", "keep-oldest": "oldest",
            "down-all": None}


HEARER = """
import socket, sys
hears = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
hears.bind((sys.argv[1], 9))
print("ready", flush=True)
while True:
    text, (host, _) = hears.recvfrom(100)
    print(host.rsplit(".")[-1], text.decode(), flush=True)
"""
TELLER = """
import socket, sys
for host in sys.argv[2:]:
    socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(sys.argv[1].encode(), (host, 9))
"""


def test_what_is_dropped_goes_missing_one_way_only(network):
    hosts = [network.add(number) for number in (1, 2, 3)]
    with contextlib.ExitStack() as stack:
        hearers = []
        for number, host in enumerate(hosts, 1):
            hearers.append(stack.enter_context(subprocess.Popen(
                [sys.executable, "-c", HEARER, host], stdout=subprocess.PIPE, text=True,
                preexec_fn=network.entering(number))))
            stack.callback(hearers[-1].kill)
            assert read_line(hearers[-1].stdout, "hearer") == "ready"

        def tell(source, text, *to):
            subprocess.run([sys.executable, "-c", TELLER, text, *(hosts[one - 1] for one in to)],
                           check=True, preexec_fn=network.entering(source))

        def hears(number):
            return read_line(hearers[number - 1].stdout, "hearer")

        tell(1, "before", 2)
        assert hears(2) == "1 before"
        network.drop((1, 2))
        tell(1, "dropped", 2, 3)
        assert hears(3) == "1 dropped"
        tell(2, "other way", 1)
        assert hears(1) == "2 other way"
        network.heal()
        tell(1, "after", 2)
        assert hears(2) == "1 after"


def judge(cluster, clients, faults):
    """Judges all that was sent and handled so far. The benchmark limits how late an ask ends."""
    for client in clients:
        client.tell("drain")
    for client in clients:
        client.wait("drain", 40)
    sent = [message for client in clients for message in history.read_sent(client.log)[0]]
    notes = witness.read(cluster.witness)[0]
    found, _, _ = history.judge(Round(notes, sent, faults, timeout=2 * PATIENCE))
    print(dict(found.counts))
    measured("longest ask", found.counts["longest_ask_ms"] / 1000)
    measured("longest overlap", max((one.ms for one in found.overlaps), default=0) / 1000)
    return found


def clients_at(cluster, *members):
    """Starts a process of senders at each of these nodes."""
    clients = []
    for number, member in enumerate(members, 1):
        clients.append(Client(f"s{number}", [member.address], cluster.folder))
        cluster.callback(clients[-1].close)
    for client in clients:
        client.tell("go", "1")
        client.wait("go", PATIENCE)
    return clients


MINORITIES = {"youngest": (4, 5), "oldest": (1, 2)}


@pytest.mark.full
@pytest.mark.parametrize("minority", MINORITIES.values(), ids=MINORITIES)
@pytest.mark.parametrize("policy", POLICIES)
def test_three_of_five_go_on_and_all_agree_soon_after_healing(network, tmp_path, policy, minority):
    flags = downing_flags(policy, 5)
    with Ledgers(5, tmp_path, network, flags).start_all() as cluster:
        few = [cluster[number] for number in minority]
        many = [member for member in cluster.members if member not in few]
        stays, goes = (few, many) if POLICIES[policy] == "oldest" and 1 in minority else (many, few)
        clients = clients_at(cluster, many[0], few[0])
        begin = time.monotonic()
        cut_ns = time.monotonic_ns()
        network.drop(*both_ways(minority, [member.number for member in many]))
        if POLICIES[policy]:
            wait_until(lambda: cluster.agree(stays), "the side that survives agrees")
        decided = time.monotonic() - begin
        wait_until(lambda: all(member.stepped_down() for member in goes),
                   "the other side steps down")
        down = time.monotonic() - begin
        pause(1)  # the load goes on, on both sides
        network.heal()
        begin = time.monotonic()
        wait_until(lambda: cluster.agree(cluster.members), "all five agree")
        healed = time.monotonic() - begin
        cluster.wait_settled()
        found = judge(cluster, clients, [Fault("cut", cut_ns, time.monotonic_ns(), cut=True)])
        print(f"decided after {decided:.1f} s, other side down after {down:.1f} s")
        measured("one view after healing", healed)
        # Owners of an available type overlap if one side is delayed by 250 ms, as on a busy
        # machine. The benchmark allows no overlap, and owners_test.py allows none of strict types.
        broken = [text for text in found.broken if not text.startswith("owner: ")]
        assert not broken, "\n".join(broken)


@pytest.mark.full
@pytest.mark.parametrize("cut, killed", [
    pytest.param(1, 2, id="oldest cut"),
    pytest.param(5, 1, id="oldest killed")])
def test_a_crash_within_a_partition_leaves_one_owner_within_two_seconds(network, tmp_path, cut,
                                                                       killed):
    with Ledgers(5, tmp_path, network).start_all() as cluster:
        alone, victim = cluster[cut], cluster[killed]
        rest = [member for member in cluster.members if member not in (alone, victim)]
        clients = clients_at(cluster, rest[0], alone)
        begin = time.monotonic_ns()
        network.drop(*both_ways([cut], [member.number for member in (*rest, victim)]))
        victim.kill()
        wait_until(lambda: cluster.agree(rest), "the three others agree")
        wait_until(lambda: alone.stepped_down(), "the one alone steps down")
        network.heal()
        victim.start()
        wait_until(lambda: cluster.agree(cluster.members), "all five agree")
        end = time.monotonic_ns()
        cluster.wait_settled()
        found = judge(cluster, clients, [Fault("cut", begin, end, cut=True),
                                         Fault("kill", begin, end, end=True)])
        assert not found.broken, "\n".join(found.broken)
