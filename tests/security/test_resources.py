"""Ports, descriptors, signals, fork and shutdown."""

import contextlib
import ctypes
import os
import pathlib
import random
import resource
import signal
import threading
import time

import pytest
import zmq
from daemons import Daemon, free_port, run_daemon
from keyed import Keys
from proxy import frame
from raw_peer import (
    GREETING,
    HELLO,
    PATIENCE,
    ask,
    closed_by_other,
    descriptors,
    pack,
    resident,
    tcp,
    wait_until,
    zmtp,
)
from rig import (
    MIB,
    ONE,
    PATIENT,
    PORTS,
    Client,
    fixture_rig,  # noqa: F401
    shardbus,
    sized,
    wait_for_descriptors,
)


def limit_descriptors(count):
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (count, count))


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@pytest.mark.parametrize("option, port", [("--listen", "listen"), ("--peer-listen", "peer"),
                                          ("--gossip-listen", "gossip")])
def test_a_second_node_takes_no_port_or_unix_socket_of_a_running_one(rig, option, port):
    node = rig.node("a")
    flags = {"--listen": f"tcp://127.0.0.1:{free_port()}", option: node.fields[port]}
    done = run_daemon(*(word for pair in flags.items() for word in pair))
    assert (done.returncode, done.stdout) == (3, "") and node.fields[port] in done.stderr
    with Client("ipc://@shardbus/" + node.address.removeprefix("tcp://")) as local:
        assert local.admin("status")["node"] == "a"


def exhaust(node, crowd, limit):
    for _ in range(limit + 50):
        crowd.enter_context(tcp(node.address)).sendall(GREETING)
    wait_until(lambda: descriptors(node.process.pid) >= limit, "all descriptors are taken")


def test_a_node_without_descriptors_serves_its_sessions_and_recovers(rig):
    a = rig.node("a", "--sessions", "10", *PATIENT, preexec_fn=limit_descriptors(600))
    client = rig.client(a)
    assert client.ask("counter", "c", "add", ONE) == 1
    with contextlib.ExitStack() as crowd:
        exhaust(a, crowd, 600)
        joiner = rig.enter_context(Daemon("--name", "b", "--seeds", a.address, *PATIENT))
        assert client.ask("counter", "c", "add", ONE) == 2
    joiner.ready()
    assert rig.client(joiner).ask("counter", "c", "add", ONE) == 3


@pytest.mark.full
def test_a_node_without_descriptors_does_not_spin(rig):
    node = rig.node("a", "--sessions", "10", preexec_fn=limit_descriptors(600))
    with contextlib.ExitStack() as crowd:
        exhaust(node, crowd, 600)
        before = cpu_seconds(node.process.pid)
        time.sleep(1)  # the interval that is measured
        assert cpu_seconds(node.process.pid) - before < 0.15


@pytest.mark.skipif(os.environ.get("SHARDBUS_SANITIZER") == "address",
                    reason="UBSan needs a pipe of its own to check an object's type")
@pytest.mark.parametrize("free", [1, 2, 3])
def test_shardbusd_refuses_to_start_with_almost_no_descriptors(free):
    done = run_daemon("--listen", "127.0.0.1:0", preexec_fn=limit_descriptors(3 + free))
    assert done.returncode == 4 and "file descriptors" in done.stderr


@pytest.mark.full
def test_an_embedded_node_starts_or_reports_that_descriptors_are_exhausted(rig):
    outcomes = set()
    for free in (*range(24), *range(24, 200, 16)):
        host = rig.host(free_descriptors=free)
        outcomes.add(host.address.partition(":")[0])
        assert host.end() == 0
    assert outcomes == {"tcp", "exhausted"}


def visit(node, number):
    """Connects as a port scan, a handshake or a short-lived client does, and closes."""
    kind = number % 6
    if kind < 3:
        tcp(node.fields[PORTS[kind]]).close()
        return
    with zmtp(node.fields["peer" if kind == 3 else "listen"]) as connection:
        if kind == 5:
            connection.sendall(frame(pack(HELLO, 0, None, {"version": [1, 0], "role": "client"})
                                     + ask(1)))
            assert connection.recv(1)


@pytest.mark.full
@pytest.mark.parametrize("cycles", sized(600, 10_000))
def test_connections_that_come_and_go_leave_nothing_behind(rig, cycles):
    node = rig.node("a", "--ping-interval", "100ms")
    client, pid = rig.client(node), node.process.pid
    client.call(1)
    before, memory = descriptors(pid), []
    for count in (600, cycles):  # the first round fills the allocator's pools
        for number in range(count):
            visit(node, number)
            if number % 50 == 0:
                client.call(number)
        wait_for_descriptors(node, before)
        wait_until(lambda: client.admin("status")["sessions"] == 1, "the sessions end")
        memory.append(resident(pid))
    assert memory[1] - memory[0] < 8 * MIB


@pytest.mark.full
def test_connections_that_never_finish_the_greeting_are_closed(rig):
    node = rig.node("a")
    client = rig.client(node)
    client.call(1)
    before = descriptors(node.process.pid)
    idle = [rig.enter_context(tcp(node.fields[PORTS[number % 3]])) for number in range(1000)]
    for number, connection in enumerate(idle):
        connection.sendall(GREETING[:number % 65])
    rig.client(node).call(2)
    for connection in idle:
        closed_by_other(connection)
    wait_for_descriptors(node, before + 1)


def test_connections_that_never_send_a_message_are_bounded(rig):
    node = rig.node("a", "--max-handshakes", "50")
    client = rig.client(node)
    client.call(1)
    before = descriptors(node.process.pid)
    idle = [rig.enter_context(zmtp(node.fields[PORTS[number % 2]])) for number in range(300)]
    wait_until(lambda: client.counted("handshakes_closed") == 250, "all but 50 are closed")
    wait_for_descriptors(node, before + 50)
    closed_by_other(idle[0])
    rig.client(node).call(2)


def test_stalled_and_refused_handshakes_hold_up_no_client_with_a_key(rig, tmp_path):
    keys = Keys(tmp_path)
    node, stranger = rig.node("a", *keys.options(), "--max-handshakes", "50"), keys.make("stranger")
    client = rig.enter_context(keys.peer(node.address))
    client.call("first")
    before = descriptors(node.process.pid)
    for number in range(30):
        for port in PORTS * 3:
            rig.enter_context(tcp(node.fields[port])).sendall(GREETING[:10])
        with keys.peer(node.address, stranger) as refused:
            client.call(number)
            assert refused.is_cut() == zmq.EVENT_HANDSHAKE_FAILED_AUTH
    assert descriptors(node.process.pid) <= before + 60
    with keys.peer(node.address) as newcomer:
        newcomer.call("last")


@pytest.mark.parametrize("how", [
    "stop", *(pytest.param(one, marks=pytest.mark.full) for one in ("destroy", "exit"))])
def test_a_node_stops_with_open_asks_and_an_unreachable_peer(rig, how):
    peer = rig.node("a", *PATIENT)
    host = rig.host(seed=peer)
    assert host.do("add", 2) == "2"
    peer.send(signal.SIGSTOP)
    assert host.do("ask", 20_000) == "ok"
    # The asks have a deadline of ten minutes, which is more than the host gets to end.
    if how != "exit":
        assert [host.do(how), host.do(how), host.do("ended")] == ["ok", "ok", "20000"]
    assert host.end() == 0


def test_signals_to_every_thread_fail_no_ask(rig):
    host, over = rig.host(seed=rig.node("a", *PATIENT)), threading.Event()
    pid, tgkill = host.process.pid, ctypes.CDLL(None).tgkill

    def interrupt():
        while not over.wait(0.001):
            for thread in os.listdir(f"/proc/{pid}/task"):
                tgkill(pid, int(thread), signal.SIGUSR1)

    sender = threading.Thread(target=interrupt)
    sender.start()
    rig.callback(sender.join)
    rig.callback(over.set)
    total = 0
    while int(host.do("signals")) < 500:
        total += 100
        assert host.do("add", 100) == str(total)
    assert host.do("stop") == "ok"


def test_a_forked_child_may_exec_and_inherits_no_socket(rig):
    host = rig.host(seed=rig.node("a", *PATIENT))
    client = rig.client(host)
    for total in range(1, 6):
        assert client.ask("counter", "c", "add", ONE) == total
        inherited = host.do("fork").split()[3:]
        assert not [name for name in inherited if name.startswith(("socket:", "anon_inode:"))]
    assert host.do("add", 2) == "7"
    assert host.end() == 0


@pytest.mark.full
def test_a_soak_with_broken_links_leaks_nothing(rig):
    """SHARDBUS_SOAK_SECONDS sets its length. In a sanitizer build a report fails the exit code."""
    seconds, source = float(os.environ.get("SHARDBUS_SOAK_SECONDS", 30)), random.Random(52)
    a = rig.proxied_node("a")
    nodes = [a, rig.proxied_node("b", seed=a)]
    proxies = [proxy for node in nodes for proxy in node.proxies.values()]
    bus = rig.enter_context(shardbus.connect(a.proxies["listen"].address, timeout=PATIENCE))
    usage, replies = [], 0
    for share in (0.3, 0.7):
        end = time.monotonic() + share * seconds
        while time.monotonic() < end:
            futures = [bus.entity("echo", f"e{n}").ask_future("echo", bytes(n * 10), 600)
                       for n in range(200)]
            source.choice(proxies).cut()
            for number, future in enumerate(futures):
                with contextlib.suppress(shardbus.UnknownOutcome):
                    assert future.result(PATIENCE) == bytes(number * 10)
                    replies += 1
        usage.append([(resident(one.process.pid), descriptors(one.process.pid)) for one in nodes])
    print(f"{replies} replies; bytes and descriptors: {usage}")
    assert replies > 1000
    for (memory, files), (later_memory, later_files) in zip(*usage):
        assert later_memory - memory < 16 * MIB and later_files - files < 10
    for node in reversed(nodes):
        node.process.terminate()
        assert node.wait() == 0 and "Sanitizer" not in node.log(), node.log()
