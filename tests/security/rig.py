"""Nodes, proxies and raw clients for the robustness cases. Everything stays on loopback."""

import contextlib
import os
import resource
import sys

import pytest
import shardbus  # noqa: F401
from cluster import Host
from daemons import BIN, PATIENCE, SOURCE, Daemon
from ports import free_port
from proxy import Proxy
from raw_peer import descriptors
from waiting import wait_until

sys.path.append(str(SOURCE / "tests/promises"))
from caller import Caller, code, envelopes, error, message  # noqa: E402, F401

MIB = 1 << 20
SANITIZED = bool(os.environ.get("SHARDBUS_SANITIZER"))
PORTS = ("listen", "peer", "gossip")
ONE = {"amount": 1}
# For tests in which no node is to be removed, however slow the machine is.
PATIENT = ("--failure-timeout", "60s", "--stable-after", "60s", "--death-proof", "off")


def sized(default, full):
    """Parameters for one case of the default run, and a larger one for --full."""
    return [default, pytest.param(full, marks=pytest.mark.full)]


def port_of(address):
    return int(address.rpartition(":")[2])


def wait_for_descriptors(node, most):
    def closed():
        assert node.process.poll() is None, node.log()
        return descriptors(node.process.pid) <= most

    wait_until(closed, "the connections are closed")


def node_info(name, incarnation, address="tcp://127.0.0.1:0"):
    digest = 0xCBF29CE484222325
    for byte in name.encode() + b"\0" + incarnation.to_bytes(8, "little"):
        digest = (digest ^ byte) * 0x100000001B3 % 2**64
    return [name, incarnation, digest % 2**53 or 1, address, address, address]


class Client(Caller):
    """A raw client that can also inspect and steer the cluster."""

    def counted(self, name, node=""):
        return self.admin("status", node=node)["counters"][name]

    def order(self, order, **fields):
        wait_until(lambda: self.admin("order", {"order": order, **fields}) != error("not_ready"),
                   "this node coordinates")

    def settle(self, members):
        def settled():
            status = self.admin("status")
            return status["ready"] and status["up"] == members and not status["moves_open"]

        wait_until(settled, f"{members} members are up")

    def pin(self, type_name, entity, node):
        """Moves an entity to a node for good. This client has to be at the coordinator."""
        def where():
            return self.admin("where", {"type": type_name, "id": entity.encode()})

        self.order("pin", type=type_name, shard=where()["shard"], node=node)
        wait_until(lambda: where()["owner"] == node, f"{entity} is at {node}")


class Embedded(Host):
    """The application of host.cpp."""

    def do(self, command, number=0):
        self.write(f"{command} {number}")
        return self.line(4 * PATIENCE)

    def end(self):
        """Lets main return, and gives the exit code."""
        self.terminate()
        return self.wait()


class Rig(contextlib.ExitStack):
    """Ends all that it has started."""

    def __init__(self):
        super().__init__()
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))

    def node(self, name, *flags, seed=None, **more):
        seeds = ("--seeds", seed.address) if seed else ()
        return self.enter_context(Daemon("--name", name, *seeds, *flags, **more)).ready()

    def client(self, node, *kind, **options):
        return self.enter_context(Client(node.address, *kind, **options))

    def proxy(self, node, **settings):
        return self.enter_context(Proxy(port_of(node.address), **settings))

    def proxies(self, **settings):
        """Gives an address to listen at, the one to advertise, and a proxy for each port."""
        inner, outer = free_port(), free_port()
        proxies = {name: self.enter_context(Proxy(inner + i, outer + i, **settings))
                   for i, name in enumerate(PORTS)}
        return f"tcp://127.0.0.1:{inner}", f"127.0.0.1:{outer}", proxies

    def proxied_node(self, name, *flags, seed=None, **settings):
        """Starts a node that other nodes reach through its `proxies`, and clients directly."""
        listen, advertise, proxies = self.proxies(**settings)
        node = self.node(name, "--advertise", advertise, "--unix-sockets", "off", *PATIENT, *flags,
                         seed=seed, listen=listen)
        node.fields["listen"], node.proxies = listen, proxies
        return node

    def host(self, seed=None, free_descriptors="all"):
        """Starts an embedded node; with a seed, it is behind `proxies`."""
        listen, advertise, proxies = self.proxies() if seed else (None, None, {})
        joins = (listen, advertise, seed.address) if seed else ()
        host = self.enter_context(Embedded(BIN / "security_host", str(free_descriptors), *joins))
        host.ready()
        host.address, host.proxies = listen or host.address, proxies
        return host


@pytest.fixture(name="rig")
def fixture_rig():
    with Rig() as rig:
        yield rig
