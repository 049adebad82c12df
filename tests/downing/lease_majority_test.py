"""Two nodes with durable counters under lease-majority, on PostgreSQL."""

import contextlib
import os
import signal

import pytest
from daemons import Daemon, ctl_json, run_daemon
from members import Members, pause
from network import CLIENTS, both_ways, open_network
from postgres import Postgres
from raw_peer import ask_once
from waiting import wait_until

COUNTERS = [f"c{number}" for number in range(8)]


def start_pair(url, folder, network=None):
    flags = ["--downing", "lease-majority", "--store", url, "--builtin-persistence", "state"]
    return Members(2, folder, network, [*flags, "--lease-time", "3s"]).start_all()


def downings(member):
    return [line for line in member.lines() if " downing.down_self " in line]


def count_to(member, expected):
    for name in COUNTERS:
        wait_until(lambda name=name: ask_once(member.address, "counter", name, "get") is not None,
                   name)
        assert member.ask("counter", name, "add", {"amount": 1}) == expected


def wait_alone(cluster, survivor):
    wait_until(lambda: cluster.settled([survivor]), f"{survivor.name} goes on alone", 60)
    assert set(survivor.owners("counter")) == {survivor.name}


def lose_in_turn(folder, losses):
    with Postgres() as db, start_pair(db.url, folder) as cluster:
        count_to(cluster[1], 1)
        for count, (number, how) in enumerate(losses, 2):
            lost, survivor = cluster[number], cluster[3 - number]
            before = downings(survivor)
            getattr(lost, how)()
            wait_alone(cluster, survivor)
            count_to(survivor, count)
            lost.send(signal.SIGCONT)
            lost.start()
            cluster.wait_settled()
            assert downings(survivor) == before


def test_the_younger_node_survives_a_silent_machine(tmp_path):
    lose_in_turn(tmp_path, [(1, "pause")])


@pytest.mark.full
def test_either_node_survives_repeatedly(tmp_path):
    lose_in_turn(tmp_path, [(number, how) for how in ("pause", "kill") for number in (2, 1, 2, 2)])


@pytest.mark.full
def test_a_database_outage_downs_nobody(tmp_path):
    with Postgres() as db, start_pair(db.url, tmp_path) as cluster:
        before = cluster[1].view()
        for count, (begin, end) in enumerate([(db.kill, db.start), (db.pause, db.resume)], 1):
            begin()
            pause(7)
            end()
            count_to(cluster[2], count)
        assert [member.view() for member in cluster.members] == [before, before]
        cluster[2].daemon.wait_for_log("downing.store_failed")
        assert db.password not in "".join(cluster[2].lines())
        cluster[1].pause()
        wait_alone(cluster, cluster[2])


@pytest.mark.full
def test_the_policy_needs_a_shared_store(tmp_path):
    for store in ([], ["--store", f"sqlite:{tmp_path}/one.db"]):
        done = run_daemon("--listen", "tcp://127.0.0.1:0", "--downing", "lease-majority", *store)
        assert done.returncode == 2
        assert "postgresql" in done.stderr.lower()


@pytest.mark.full
def test_a_node_on_another_database_cannot_join():
    flags = ["--downing", "lease-majority", "--store"]
    with Postgres() as db, Daemon("--name", "a", *flags, db.url) as first:
        seeds = ["--seeds", first.ready().address]
        with Daemon("--name", "b", *seeds, *flags, db.new_database()) as second:
            second.wait_for_log("lease-majority database")
            assert len(ctl_json("members", node=first.address)) == 1


@pytest.fixture(name="wired")
def fixture_wired(tmp_path):
    """A pair in a private network, whose bridge has the database."""
    if os.geteuid() != 0:
        pytest.skip("needs root: PostgreSQL does not start as the root of a user namespace")
    with contextlib.ExitStack() as stack:
        network, why = open_network(stack)
        if network is None:
            pytest.skip(f"no network namespaces here: {why}")
        bridge = f"10.77.0.{CLIENTS}"
        db = stack.enter_context(Postgres({"listen_addresses": f"127.0.0.1,{bridge}"}))
        db.stop()
        with (db.folder / "data/pg_hba.conf").open("a") as rules:
            rules.write("host all all samenet scram-sha-256\n")
        db.start()
        yield stack.enter_context(
            start_pair(db.url.replace("127.0.0.1", bridge), tmp_path, network)
        )


@pytest.mark.full
def test_one_side_survives_a_partition_or_a_cut_cable(wired):
    cuts = [
        (2, [1], "the other side won"),
        (1, [2, CLIENTS], "the store has not answered"),
        (1, [2, CLIENTS], "the store has not answered"),
    ]
    for count, (number, others, reason) in enumerate(cuts, 1):
        lost, survivor = wired[number], wired[3 - number]
        before, lost_before = downings(survivor), len(downings(lost))
        wired.network.drop(*both_ways([number], others))
        wait_alone(wired, survivor)
        assert reason in downings(lost)[lost_before]
        wired.network.heal(*both_ways([number], [CLIENTS]))
        pause(6)  # longer than any lease
        assert not wait_until(lambda lost=lost: lost.poll("status"), "the loser's status")["ready"]
        count_to(survivor, count)
        wired.network.heal()
        wired.wait_settled(patience=60)
        assert downings(survivor) == before
