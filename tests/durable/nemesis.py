"""Faults for a proxied cluster. Each function causes one, lets it take effect, and ends it."""

import random
import re
import signal

from daemons import PATIENCE, SLOWER
from members import pause
from network import both_ways
from nodes import DATABASE, LEASE
from waiting import wait_until


def outlast_lease():
    pause(1.25 * LEASE)


def wait_for_removal(cluster, victim):
    wait_until(lambda: cluster.agree(cluster.others(victim)), f"{victim.name} is removed")


def kill_node(cluster, victim):
    victim.kill()
    wait_for_removal(cluster, victim)
    victim.start()


def kill_worker(_cluster, victim):
    victim.kill(daemon=False)
    victim.start()


def pause_past_lease(_cluster, victim):
    victim.pause(helpers=False)
    outlast_lease()
    victim.send(signal.SIGCONT)


def pause_until_replaced(cluster, victim):
    """Its last commits reach the database only after the others have taken over."""
    cluster.links.cut((victim.name, DATABASE))
    pause(0.05)
    victim.pause(helpers=False)
    wait_for_removal(cluster, victim)
    outlast_lease()
    cluster.links.heal()
    victim.send(signal.SIGCONT)


def cut_from_nodes(cluster, victim):
    """It still reaches its clients and the database."""
    cluster.links.cut(*both_ways([victim.name], [one.name for one in cluster.others(victim)]))
    wait_for_removal(cluster, victim)
    cluster.links.heal()


def cut_from_database(cluster, victim):
    cluster.links.cut(*both_ways([victim.name], [DATABASE]))
    outlast_lease()
    cluster.links.heal()


def lose_acknowledgements(cluster, victim):
    cluster.links.cut((DATABASE, victim.name))
    pause(0.1)
    cluster.links.break_connections(victim.store_port)
    cluster.links.heal()


def crash_database(cluster, _victim):
    cluster.database.server.kill()
    cluster.database.server.start()


NODE_FAULTS = [kill_node, pause_past_lease, pause_until_replaced, cut_from_nodes,
               cut_from_database, lose_acknowledgements, crash_database]


def probation_of(node):
    """In seconds. A node that is removed again and again takes no shards for that long."""
    logged = re.findall(r"takes shards only after (\d+)ms", node.log())
    return max(map(int, logged), default=0) / 1000


def inject(cluster, load, faults, steps):
    """Spreads the faults, in random order, over at least `steps` steps of the load."""
    share = steps // (len(faults) + 1) + 1
    for number, fault in enumerate(random.sample(faults, len(faults)), 1):
        load.advance(max(share // 4, number * share - load.succeeded))
        victim = random.choice(cluster.members)
        print(f"after {load.succeeded} steps: {fault.__name__} {victim.name}", flush=True)
        fault(cluster, victim)
        assert not any(ends := [member.unexpected_end() for member in cluster.members]), ends
        wait_until(cluster.agree, "the nodes agree", PATIENCE * SLOWER)
        cluster.wait_settled(patience=PATIENCE * SLOWER + probation_of(victim))
    load.advance(max(share // 4, steps - load.succeeded))
