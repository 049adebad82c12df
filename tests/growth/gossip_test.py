"""What idle nodes send, in the simulator and as real brokers with a durable type."""

import json
import re
import subprocess
import time

from daemons import BIN
from waiting import wait_until

SECONDS = 10


def simulate(nodes):
    command = [BIN / "shardbus-sim", "--growth", str(nodes), "--shards", "256", "--json"]
    (result,) = json.loads(subprocess.check_output(command))
    print(result)
    return result


def bytes_sent(ports):
    """Returns what the kernel has sent on connections from and to these ports."""
    chosen = " or ".join(f"sport = :{port} or dport = :{port}" for port in ports)
    sockets = subprocess.check_output(["ss", "-tinH", "state", "established", chosen], text=True)
    return sum(map(int, re.findall(r"bytes_sent:(\d+)", sockets)))


def rates_per_node(nodes):
    ports = {kind: [node.daemon.fields[kind].rpartition(":")[2] for node in nodes]
             for kind in ("gossip", "peer")}
    before = {kind: (bytes_sent(own), time.monotonic()) for kind, own in ports.items()}
    time.sleep(SECONDS)
    return {kind: (bytes_sent(ports[kind]) - sent) / (time.monotonic() - began) / len(nodes)
            for kind, (sent, began) in before.items()}


def is_quiescent(node):
    events = re.findall(r"gossip\.(quiescent|active)", "\n".join(node.lines()))
    return events[-1:] == ["quiescent"]


def test_a_hundred_simulated_nodes_cost_each_as_much_as_thirty():
    small, large = simulate(30), simulate(100)
    assert large["gossip_sent_bytes_per_s"] < 1.1 * small["gossip_sent_bytes_per_s"]
    assert large["gossip_most_sent_bytes_per_s"] <= 100_000


def test_thirty_brokers_agree_with_the_simulation(fleet):
    simulated = simulate(30)
    flags = ("--log-level", "debug", "--stable-after", "3s", "--unix-sockets", "false")
    with fleet(*flags) as cluster:
        nodes = cluster.start(*(f"node-{number}" for number in range(30)))
        for node in nodes[:3]:
            cluster.add_worker(node)
        assert nodes[-1].client.entity("t0", "one").ask("add", None, 60) == 1
        wait_until(lambda: all(map(is_quiescent, nodes)), "all nodes are quiescent", 120)
        rates = rates_per_node(nodes)
        print(f"bytes per second and node: {rates}")
        # A real digest also names the release and the database server.
        assert 0.5 < rates["gossip"] / simulated["gossip_sent_bytes_per_s"] < 2

        for what, end in (("vanish_s", nodes[-1].pause), ("crash_s", nodes[-2].kill)):
            staying = nodes[:-1] if what == "vanish_s" else nodes[:-2]
            began = time.monotonic()
            end()
            wait_until(lambda left=staying: len(nodes[1].view() or nodes) == len(left), "removal")
            print(f"{what}: {time.monotonic() - began:.2f}, simulated {simulated[what]:.2f}")
            wait_until(lambda left=staying: cluster.agree(left), "the others agree")
            wait_until(lambda left=staying: all(map(is_quiescent, left)), "quiescence is back")
        assert "down_self" not in "\n".join(node.log() for node in staying)
        assert nodes[3].client.entity("t0", "one").ask("add", None, 60) == 2
