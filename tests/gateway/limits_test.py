"""Clients that send too much, too slowly or not at all, or that do not read."""

import contextlib
import json
import os
import resource
import select
import socket
import struct

import pytest
from daemons import SLOWER
from served import ONE, Served, events, finished, head, refusal, response_on
from waiting import wait_until

MIB = 1 << 20
ECHO = "/v1/echo/a/get"


def test_oversized_requests_are_refused_before_they_end():
    with Served("--gateway-max-body-bytes=1000", "--gateway-request-timeout=1h") as node:
        for start in (head("POST", ECHO, f"Content-Length: {10**12}", "Expect: 100-continue"),
                      head("POST", ECHO, "Transfer-Encoding: chunked") + b"ffff\r\n" + b" " * 1001):
            with node.connect() as connection:
                connection.sendall(start)
                assert refusal(finished(response_on(connection))) == (413, "too_large")
        assert node.request("POST", ECHO, " " * 8 * MIB).status == 413
        assert node.request("POST", ECHO, "1".ljust(1000)).json == 1
        assert node.request("GET", ECHO, None, {"X-Pad": "x" * 50_000}).status == 431
        assert node.request("GET", ECHO + "x" * 50_000).status == 414


def test_slow_and_idle_clients_are_dropped_but_quiet_streams_are_not():
    with (Served("--gateway-request-timeout=2s", "--gateway-idle-timeout=2s") as node,
          node.watch("counter/a/get") as values, node.connect() as silent, node.connect() as idle,
          node.connect() as in_head, node.connect() as in_body):
        idle.sendall(head("POST", ECHO))
        in_head.sendall(head("POST", ECHO)[:-2])
        in_body.sendall(head("POST", ECHO, "Content-Length: 100000"))
        assert finished(response_on(idle)).status == 200
        wait_until(lambda: select.select([in_body], [], [], 0)[0] or in_body.sendall(b" "))
        for connection in (in_head, in_body):
            assert refusal(finished(response_on(connection))) == (408, "expired")
        assert silent.recv(1) == idle.recv(1) == b""
        node.post("counter/a/add", ONE)
        assert (next(values), next(values)) == (0, 1)


def test_unfinished_bodies_stay_within_the_memory_limit():
    with Served(f"--gateway-max-buffered-bytes={4 * MIB}", "--gateway-request-timeout=1h") as node:
        before = node.memory("VmHWM")
        with contextlib.ExitStack() as stack:
            senders = [stack.enter_context(node.connect()) for _ in range(60)]
            for one in senders:
                one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                one.sendall(head("POST", ECHO, f"Content-Length: {MIB}") + b" " * (MIB - 1))
            refused = wait_until(
                lambda: len(ready := select.select(senders, [], [], 0)[0]) >= 55 and ready)
            assert refusal(finished(response_on(refused[0]))) == (503, "overloaded")
            assert node.post("counter/a/add", ONE).json == 1
            assert node.memory("VmHWM") - before < 30 * MIB * SLOWER
        wait_until(lambda: node.metric("buffered_bytes") == 0)


def test_a_node_above_its_memory_limit_refuses_calls():
    with Served("--max-memory-bytes=1000000") as node:
        assert refusal(node.request("POST", ECHO)) == (503, "overloaded")


def test_a_stream_that_is_not_read_skips_to_the_latest_value():
    with Served() as node, node.watch("kv/a/get") as values:
        assert next(values) is None
        for number in range(60):
            node.post("kv/a/set", json.dumps([number, "x" * 50_000]))
        assert node.metric("buffered_bytes") < 200_000
        seen = list(iter(lambda: next(values)[0], 59))
        assert seen == sorted(seen) and len(seen) < 30


def test_a_full_gateway_replaces_idle_connections_and_keeps_streams():
    with (Served("--gateway-max-connections=2", "--gateway-request-timeout=1h") as node,
          node.watch("counter/a/get") as values):
        with node.watch("counter/b/get"):
            assert refusal(node.request("POST", ECHO)) == (503, "busy")
        wait_until(lambda: node.metric("connections") == 1)
        with node.connect() as idle:
            wait_until(lambda: node.post("counter/a/add", ONE).status == 200)
            assert idle.recv(1) == b""
        assert (next(values), next(values)) == (0, 1)


def test_the_node_keeps_half_of_the_descriptors():
    with Served("--sessions=10",
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (600, 600))) as node:
        node.wait_for_log("gateway.few_descriptors")
        with contextlib.ExitStack() as stack:
            for _ in range(700):
                stack.enter_context(node.connect())
            wait_until(lambda: node.metric("connections") == node.metric("connection_limit"))
            assert len(os.listdir(f"/proc/{node.process.pid}/fd")) < 400
        wait_until(lambda: node.request("POST", ECHO).status == 200)


@pytest.mark.full
def test_a_quiet_stream_has_heartbeats_and_a_stalled_one_is_closed():
    with (Served("--gateway-idle-timeout=2s") as node, node.watch("kv/a/get"),
          node.connect() as quiet):
        quiet.sendall(head("GET", "/v1/counter/a/get", "Accept: text/event-stream"))
        node.post("kv/a/set", json.dumps("x" * 900_000))
        assert b":\n" in iter(response_on(quiet))
        assert node.metric("streams") == 1


@pytest.mark.full
def test_5000_streams_take_no_threads():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with Served() as node:
        node.post("kv/a/set", "0")
        threads, memory = len(os.listdir(f"/proc/{node.process.pid}/task")), node.memory()
        with contextlib.ExitStack() as stack:
            streams = []
            for _ in range(5000):
                one = stack.enter_context(node.connect())
                one.sendall(head("GET", "/v1/kv/a/get", "Accept: text/event-stream"))
                streams.append(events(stack.enter_context(response_on(one))))
            node.post("kv/a/set", json.dumps("x" * 20_000))
            assert {(next(one), len(next(one))) for one in streams} == {(0, 20_000)}
            assert len(os.listdir(f"/proc/{node.process.pid}/task")) <= threads
            each = (node.memory("VmHWM") - memory) // 5000
            print(f"{each} bytes for each stream")
            assert each < 32_000 * SLOWER
        wait_until(lambda: node.metric("streams") == 0)
