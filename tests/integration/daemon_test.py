"""shardbusd as a process: configuration, start, signals, exit codes (README of bin, H113, H145)."""

import contextlib
import itertools
import json
import os
import pathlib
import resource
import signal
import socket
import subprocess
import time

import pytest

from cluster import PATIENT
from daemons import BIN, SLOWER, Daemon, ctl, ctl_json, environment, free_port, run_daemon
from raw_peer import GREETED, HERE, REPLY, WHO, RawPeer, ask, pack, wait_until

# For tests of seeds: rebalancing the built-in types is most of what a join costs.
NO_TYPES = "--builtin-types=false"


def one_error(done, code):
    """Checks for one clear line on stderr, and gives it."""
    lines = done.stderr.splitlines()
    assert done.returncode == code, done.stderr
    assert len(lines) == 1 and lines[0].startswith("shardbusd: error: "), done.stderr
    assert done.stdout == ""
    return lines[0]


# --- configuration -----------------------------------------------------------------------------

def test_print_config_tells_where_each_value_came_from(tmp_path):
    file = tmp_path / "orders.toml"
    file.write_text("# a comment\nworkers = 2\nsessions = 20\n")
    done = run_daemon("--print-config", "--config", str(file), "--workers", "3",
                      env=environment(SHARDBUS_SESSIONS="10", SHARDBUS_CLUSTER="orders"))
    assert done.returncode == 0, done.stderr
    lines = {line.split(" = ")[0]: line for line in done.stdout.splitlines()}
    assert lines["workers"].split() == ["workers", "=", "3", "#", "flag", "--workers"]
    assert lines["sessions"].endswith(f"# {file}:3")
    assert lines["cluster"].endswith("# environment SHARDBUS_CLUSTER")
    assert lines["listen"].endswith("# default")


def test_the_printed_config_is_a_config(tmp_path):
    first = run_daemon("--print-config", "--workers", "7", "--log-format", "json")
    file = tmp_path / "printed.toml"
    file.write_text(first.stdout)
    again = run_daemon("--print-config", "--json", "--config", str(file))
    values = {key: entry["value"] for key, entry in json.loads(again.stdout).items()}
    assert values["workers"] == 7 and values["log.format"] == "json"
    assert run_daemon("--check-config", "--config", str(file)).returncode == 0


def test_every_mistake_is_named_at_once_and_nothing_starts(tmp_path):
    file = tmp_path / "bad.toml"
    file.write_text("cluster = 'orders'\nsesions = 5\nworkers = 1\nworkers = 2\n"
                    "failure_timeout = 5\n[log]\nlisten = 'tcp://127.0.0.1:1'\n")
    for more in ([], ["--check-config"]):
        done = run_daemon("--config", str(file), "--worker", "1", "--ping-interval", "0s", *more,
                          env=environment(SHARDBUS_LISTNE="x"))
        assert done.returncode == 2 and done.stdout == ""
        found = done.stderr.splitlines()
        for part in (f"{file}:2: unknown key 'sesions'; did you mean 'sessions'?",
                     f"{file}:4: ", f"{file}:5: failure_timeout: 5 needs a unit, such as \"5s\"",
                     f"{file}:7: unknown key 'log.listen'", "did you mean SHARDBUS_LISTEN?",
                     "did you mean --workers?", "duration 100ms..60s"):
            assert any(part in line for line in found), (part, done.stderr)
        assert len(found) == 7, done.stderr


@pytest.mark.parametrize("arguments, part", [
    (["--listen", "tcp://0.0.0.0:7400"], "needs advertise"),
    (["--listen", "tcp://*:7400"], "needs advertise"),
    (["--listen", "tcp://127.0.0.1:65534"], "choose one below 65534")])
def test_check_config_refuses_what_the_start_refuses(arguments, part):
    for more in ([], ["--check-config"]):
        line = one_error(run_daemon(*arguments, *more), 2)
        assert "flag --listen: listen: " in line and part in line
    assert run_daemon("--check-config", "--advertise", "node1", "--listen",
                      "tcp://0.0.0.0:7400").returncode == 0


def test_check_config_counts_descriptors_as_the_start_does():
    one_error(run_daemon("--check-config", preexec_fn=limit_descriptors(2000)), 4)


def test_help_and_version():
    assert "Exit codes:" in run_daemon("--help").stdout
    assert run_daemon("--version").stdout.startswith("shardbusd 0.")


def test_a_reader_of_the_log_that_has_stopped_stops_nobody_else():
    reader, writer = os.pipe()
    process = subprocess.Popen(  # pylint: disable=consider-using-with
        [BIN / "shardbusd", "--listen", f"tcp://127.0.0.1:{free_port()}", "--log-format", "json"],
        stdout=subprocess.PIPE, stderr=writer, env=environment())
    try:
        ready = process.stdout.readline().decode()
        assert ready.startswith("ready "), ready
        address = dict(field.split("=", 1) for field in ready.split()[1:])["listen"]
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, b"x" * 4096)
        assert ctl_json("status", node=address)["ready"] is True
        assert ctl("cordon", "nobody", node=address).returncode == 1  # an event in the log
        process.send_signal(signal.SIGTERM)
        assert process.wait(30) == 0
    finally:
        process.kill()
        process.wait()
        os.close(reader)
        os.close(writer)


# --- start -------------------------------------------------------------------------------------

def test_ready_line_has_the_real_addresses():
    with Daemon("--name", "solo", "--cluster", "c1") as daemon:
        fields = daemon.ready().fields
        assert fields["name"] == "solo" and fields["cluster"] == "c1"
        assert int(fields["pid"]) == daemon.process.pid
        for key in ("listen", "peer", "gossip"):
            assert fields[key].startswith("tcp://127.0.0.1:"), fields
            assert not fields[key].endswith(":0")


def test_ready_line_also_goes_to_the_descriptor_of_a_supervisor():
    reader, writer = os.pipe()
    with Daemon("--ready-fd", str(writer), pass_fds=(writer,)) as daemon:
        os.close(writer)
        line = os.read(reader, 4096).decode()
        assert line.startswith("ready ") and line.endswith("\n")
        assert f"listen={daemon.ready().address}" in line
    os.close(reader)


def test_a_port_in_use_is_one_line_and_code_3():
    with Daemon() as first:
        address = first.ready().address
        assert address in one_error(run_daemon("--listen", address), 3)


def port_before_one_in_use(taken, offset):
    """Binds `taken`, and gives the port that lies `offset` before it, which is free."""
    while True:
        port = free_port()
        with contextlib.suppress(OSError):
            taken.bind(("127.0.0.1", port + offset))
            taken.listen()
            return port


@pytest.mark.parametrize("offset, option", [(1, "peer_listen"), (2, "gossip_listen")])
def test_a_port_in_use_that_nobody_wrote_down_says_where_it_comes_from(offset, option):
    with socket.socket() as taken:
        port = port_before_one_in_use(taken, offset)
        more = [] if offset == 1 else ["--peer-listen", f"tcp://127.0.0.1:{free_port()}"]
        done = run_daemon("--listen", f"tcp://127.0.0.1:{port}", *more)
        assert f"`{option}` sets another one" in one_error(done, 3)


def test_an_address_that_cannot_be_bound_is_one_line_and_code_3():
    address = "tcp://203.0.113.7:7400"
    assert address in one_error(run_daemon("--listen", address), 3)


def test_what_is_no_address_is_a_config_error():
    assert "tcp://HOST:PORT" in one_error(run_daemon("--listen", "127.0.0.1"), 2)


def limit_descriptors(hard):
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (min(64, hard), hard))


def test_too_few_descriptors_is_one_line_and_code_4():
    line = one_error(run_daemon(preexec_fn=limit_descriptors(2000)), 4)
    assert "2000" in line and "sessions to 1488 or less" in line


def test_the_soft_limit_of_descriptors_is_raised():
    with Daemon("--sessions", "100", preexec_fn=limit_descriptors(2000)) as daemon:
        daemon.ready()
        limits = resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE)
        assert limits == (2000, 2000)


def test_a_node_outlives_its_descriptors_though_it_listens_at_a_unix_socket():
    with Daemon("--sessions", "100", preexec_fn=limit_descriptors(700)) as daemon:
        name = "\0shardbus/" + daemon.ready().address.removeprefix("tcp://")
        with contextlib.ExitStack() as crowd:
            for _ in range(800):
                crowd.enter_context(socket.socket(socket.AF_UNIX)).connect(name)
            taken = f"/proc/{daemon.process.pid}/fd"
            wait_until(lambda: len(os.listdir(taken)) >= 699, "all descriptors taken")
        assert ctl("ask", "echo", "x", "hi", node=daemon.address).returncode == 0


def test_a_unix_socket_stands_beside_the_ports_unless_it_is_switched_off():
    for choice, sockets in (("on", 2), ("off", 0)):
        with Daemon("--unix-sockets", choice) as daemon:
            host = daemon.ready().address.removeprefix("tcp://").rsplit(":", 1)[0]
            ports = [daemon.fields[which].rsplit(":", 1)[1] for which in ("listen", "peer")]
            names = pathlib.Path("/proc/net/unix").read_text(encoding="utf-8").split()
            assert sum(f"@shardbus/{host}:{port}" in names for port in ports) == sockets


def test_builtin_types_can_be_switched_off():
    with Daemon("--builtin-types", "off") as daemon:
        done = ctl("ask", "echo", "x", "hi", node=daemon.ready().address)
        assert done.returncode == 1 and "no_such_type" in done.stderr


def test_log_lines_are_json_if_asked_for():
    with Daemon("--log-format", "json") as daemon:
        daemon.ready()
        daemon.send(signal.SIGTERM)
        assert daemon.wait() == 0
        events = [json.loads(line)["event"] for line in daemon.log().splitlines()]
        assert "daemon.started" in events and "daemon.signal" in events


# --- seeds -------------------------------------------------------------------------------------

def test_the_first_seed_is_killed_and_started_again_with_the_same_command():
    addresses = [f"tcp://127.0.0.1:{free_port()}" for _ in range(3)]
    variables = environment(SHARDBUS_SEEDS=",".join(addresses), SHARDBUS_BUILTIN_TYPES="false")
    a, b, c = (Daemon("--name", name, listen=address, env=variables)
               for name, address in zip("abc", addresses))
    with a, b, c:
        a.ready()
        ctl_json("--timeout", "30s", "wait", "--members", "3", node=addresses[0])
        cluster = ctl_json("status", node=addresses[0])["cluster_id"]
        a.send(signal.SIGKILL)
        a.wait()
        with Daemon("--name", "a", listen=addresses[0], env=variables) as again:
            again.ready()
            done = ctl("--timeout", "20s", "wait", "--members", "3", node=addresses[1])
            assert done.returncode == 0, done.stderr
            assert ctl_json("status", node=addresses[0])["cluster_id"] == cluster


@pytest.mark.full
def test_the_first_seed_founds_nothing_while_another_one_stands_still():
    addresses = [f"tcp://127.0.0.1:{free_port()}" for _ in range(2)]
    variables = environment(SHARDBUS_SEEDS=",".join(addresses), SHARDBUS_BUILTIN_TYPES="false")
    with Daemon("--name", "a", listen=addresses[0], env=variables) as a, \
            Daemon("--name", "b", listen=addresses[1], env=variables) as b:
        a.ready()
        b.ready()
        cluster = ctl_json("status", node=addresses[1])["cluster_id"]
        a.send(signal.SIGKILL)
        a.wait()
        # Stopped with a cluster of two it would give up its place, as the other one is the older.
        ctl_json("--timeout", "30s", "wait", "--members", "1", node=addresses[1])
        b.send(signal.SIGSTOP)
        try:
            with Daemon("--name", "a", listen=addresses[0], env=variables) as again:
                again.wait_for_log(f"no answer from seeds {addresses[1]} (takes connections, but "
                                   "does not answer as a node)")
                b.send(signal.SIGCONT)
                again.ready()
                assert ctl_json("status", node=addresses[0])["cluster_id"] == cluster
        finally:
            b.send(signal.SIGCONT)


@pytest.mark.full
def test_a_founder_notices_another_cluster_at_one_of_its_seeds():
    late = f"tcp://127.0.0.1:{free_port()}"
    with Daemon("--name", "a", "--bootstrap=true", "--seeds", late) as founder:
        founder.ready()
        with Daemon("--name", "b", listen=late) as other:
            other.ready()
            founder.wait_for_log("join.two_clusters node=a b belongs to another cluster of the "
                                 "same name")


def test_a_node_without_seeds_says_what_that_means_and_the_last_line_is_stopped():
    with Daemon() as daemon:
        daemon.ready()
        daemon.send(signal.SIGTERM)
        assert daemon.wait() == 0
        assert "no seeds but this node: founds a cluster of its own" in daemon.log()
        assert " daemon.stopped " in daemon.log().splitlines()[-1]


def test_seeds_that_lead_to_the_node_itself_are_no_others(tmp_path):
    address = f"tcp://127.0.0.1:{free_port()}"
    (tmp_path / "seeds").write_text(f"{address}\n")
    with Daemon("--seeds", f"file://{tmp_path}/seeds", listen=address) as alone:
        alone.wait_for_log("daemon.started")
        wait_until(lambda: f"{address} is this node itself; only a node with bootstrap" in
                   ctl_json("status", node=address)["why"], "the reason")


@pytest.mark.full
@pytest.mark.parametrize("name, cluster, event, way_out, reason", [
    ("first", "c", "join.refused", "choose another --name", "duplicate_node"),
    ("other", "d", "join.cluster_mismatch", "set --cluster",
     'is of cluster "c", this node of "d"')])
def test_a_refused_node_says_why_once_and_what_to_do(name, cluster, event, way_out, reason):
    with Daemon("--name", "first", "--cluster", "c") as first:
        first.ready()
        address = f"tcp://127.0.0.1:{free_port()}"
        with Daemon("--name", name, "--cluster", cluster, "--seeds", first.address,
                    listen=address) as refused:
            refused.wait_for_log(way_out)
            why = ctl_json("status", node=address)["why"]
            assert reason in why, why
            # It goes on trying meanwhile, several times a second.
            assert ctl("--timeout", "6s", "wait", "--members", "2", node=first.address
                       ).returncode == 5
            refused.send(signal.SIGTERM)
            assert refused.wait() == 0, refused.log()
            lines = refused.log().splitlines()
            assert len([line for line in lines if f" {event} " in line]) == 1, refused.log()
            for never in ("in a cluster yet", "left_unheard"):
                assert never not in refused.log()
        first.send(signal.SIGTERM)
        assert first.wait() == 0
        assert first.log().count(" join.refuse ") <= 1, first.log()


@pytest.mark.full
def test_who_waits_for_seeds_is_told_who_may_found_the_cluster():
    # Nobody listens on port 1 of this machine.
    with Daemon("--seeds", "tcp://127.0.0.1:1") as daemon:
        daemon.wait_for_log("only the first seed of the list, tcp://127.0.0.1:1, may found")


def test_seeds_of_a_file_are_read_anew_and_only_bootstrap_founds(tmp_path):
    seeds = tmp_path / "seeds"
    # Nobody listens on port 1 of this machine.
    seeds.write_text("# not yet\ntcp://127.0.0.1:1\n")
    with Daemon("--name", "second", "--seeds", f"file://{seeds}") as second:
        second.wait_for_log(f"file://{seeds} = tcp://127.0.0.1:1 (connection refused); trying on; "
                            "only a node with bootstrap may found the cluster")
        with Daemon("--name", "first", "--bootstrap=true", "--seeds", f"file://{seeds}") as first:
            first.ready()
            seeds.write_text(f"{first.address}\n")
            second.ready()
            done = ctl("--timeout", "30s", "wait", "--members", "2", node=first.address)
            assert done.returncode == 0, done.stderr


@pytest.mark.full
def test_a_seed_file_that_is_missing_is_named_and_founds_nothing(tmp_path):
    with Daemon("--bootstrap=true", "--seeds", f"file://{tmp_path}/none") as daemon:
        daemon.wait_for_log(f"no answer from seeds file://{tmp_path}/none ({tmp_path}/none: "
                            "No such file or directory); trying on")
        (tmp_path / "none").write_text("")
        daemon.ready()


def test_seeds_by_name_are_resolved():
    with Daemon("--name", "first", NO_TYPES) as first:
        first.ready()
        port = first.address.rpartition(":")[2]
        for number, seed in enumerate((f"dns://localhost:{port}", f"tcp://localhost:{port}"), 2):
            with Daemon("--name", f"n{number}", "--seeds", seed, NO_TYPES) as other:
                other.ready()
                done = ctl("--timeout", "30s", "wait", "--members", "2", node=first.address)
                assert done.returncode == 0, done.stderr
                other.send(signal.SIGTERM)
                assert other.wait() == 0, other.log()


def test_another_downing_policy_is_refused_with_both_values():
    with Daemon("--name", "first") as first:
        first.ready()
        with Daemon("--name", "second", "--seeds", first.address, "--downing",
                    "keep-oldest") as second:
            second.wait_for_log("downing policy: the cluster has keep-majority, node 'second' "
                                "has keep-oldest down_if_alone=true; set downing")


def test_below_min_members_nothing_is_given_out_and_status_says_so():
    address = f"tcp://127.0.0.1:{free_port()}"
    with Daemon("--name", "first", "--min-members", "2", listen=address) as first:
        first.wait_for_log("below minimum members: 1 of 2, not allocating")
        told = ctl_json("status", node=address)
        assert (told["ready"], told["held_back"], told["shards_owned"]) == (
            False, "below minimum members: 1 of 2, not allocating", 0)
        with Daemon("--name", "second", "--min-members", "2", "--seeds", address) as second:
            first.ready()
            second.ready()


# --- signals (H145) ----------------------------------------------------------------------------

@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_one_signal_leaves_in_order(number):
    with Daemon() as daemon:
        daemon.ready()
        daemon.send(number)
        assert daemon.wait() == 0, daemon.log()


def start(cluster, count, *flags):
    cluster.flags += flags
    return cluster.form(*("first", "second", "third")[:count])


def stuck_pair(cluster, leave_timeout):
    """Gives a daemon whose shards cannot be handed over: the only other node stands still."""
    first, second = start(cluster, 2, *PATIENT, "--handoff-timeout", "600s", "--leave-timeout",
                          leave_timeout)
    second.pause()
    return first.daemon


def test_leaving_hands_the_entities_over_with_their_state(cluster):
    first, second = start(cluster, 2, "--leave-timeout", f"{10 * SLOWER**2}s")
    for i in range(40):
        first.ask("counter", f"c{i}", "add", {"amount": i})
    assert first.stop() == 0
    assert [second.ask("counter", f"c{i}", "get") for i in range(40)] == list(range(40))


# With short settings the others remove a node long before the pause that is too long by default.
@pytest.mark.parametrize("flags", [pytest.param((), marks=pytest.mark.full),
                                   ("--failure-timeout", "500ms", "--stable-after", "200ms")])
def test_a_node_that_lost_its_place_in_a_pause_answers_nothing_as_an_owner(cluster, flags):
    first, _, third = start(cluster, 3, *flags)
    names = (f"c{i}" for i in range(200))
    mine = list(itertools.islice(
        (name for name in names if first.where("counter", name)["owner"] == "third"), 5))
    for entity in mine:  # what only it knows
        assert first.ask("counter", entity, "add", {"amount": 7}) == 7
    with RawPeer(third.address) as peer:
        peer.greet("client")
        third.pause()
        for number, entity in enumerate(mine * 20):
            peer.send(ask(number, entity, "get", type_name="counter", flags=GREETED))
        cluster.wait_settled(cluster.others(third))
        third.resume()
        third.daemon.wait_for_log("failure.self_paused")
        third.daemon.wait_for_log("membership.down_self")
        peer.send(pack(WHO, 0, None))  # answered behind all that came before
        answers = []
        while not answers or answers[-1][0] != HERE:
            answers.append(peer.receive())
        # It may be back already, and then the new owners answer, who know nothing.
        assert not [answer for answer in answers if answer[0] == REPLY and answer[3] != b"\x00"]


def test_nodes_that_leave_together_all_leave_in_order(cluster):
    nodes = start(cluster, 2)
    for node in nodes:
        node.send(signal.SIGTERM)
    assert [node.wait_ended() for node in nodes] == [0, 0]


@pytest.mark.parametrize("signals", [
    pytest.param((signal.SIGINT, signal.SIGINT), marks=pytest.mark.full),
    pytest.param((signal.SIGTERM, signal.SIGTERM), marks=pytest.mark.full),
    (signal.SIGTERM, signal.SIGINT)])
def test_a_second_signal_stops_at_once(cluster, signals):
    first = stuck_pair(cluster, "1h")
    begin = time.monotonic()
    first.send(signals[0])
    first.wait_for_log("leaving the cluster")

    def ended():  # what comes soon after the first one does not count
        first.send(signals[1])
        return first.process.poll() is not None

    wait_until(ended, "the end")
    assert first.wait() == 5 and "second signal: stopping at once" in first.log()
    assert time.monotonic() - begin > 0.2


# coreutils' `timeout` signals its child, and then the group that the child is in.
def test_a_signal_that_comes_twice_is_one(cluster):
    first = stuck_pair(cluster, "1s")
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGTERM):
        first.send(number)
    assert first.wait() == 6


def test_leaving_ends_at_its_deadline_with_code_6(cluster):
    first = stuck_pair(cluster, "1s")  # every other timer is longer than this test's patience
    begin = time.monotonic()
    first.send(signal.SIGTERM)
    assert first.wait() == 6 and "raise --leave-timeout" in first.log()
    assert time.monotonic() - begin > 0.9


@pytest.mark.full
def test_the_first_seed_knows_itself_under_another_name():
    # Every node of a cluster gets the same list; its addresses need not be those that nodes bind.
    port = free_port()
    with Daemon("--name", "first", "--seeds", f"tcp://localhost:{port}",
                listen=f"tcp://127.0.0.1:{port}") as first:
        first.ready()
        with Daemon("--name", "second", "--seeds", f"tcp://localhost:{port}") as second:
            second.ready()


def test_a_signal_before_joining_ends_within_two_seconds():
    # Nobody listens on port 1 of this machine. timings_test.py has the bound of two seconds.
    with Daemon("--seeds", "tcp://127.0.0.1:1", "--leave-timeout", "1h") as daemon:
        daemon.wait_for_log("daemon.started")
        daemon.send(signal.SIGINT)
        assert daemon.wait() == 0 and "not ready yet: stopping" in daemon.log()


def test_a_signal_during_a_move_to_this_node_leaves_in_order(cluster):
    first = cluster.add("first")
    for i in range(20):
        first.ask("counter", f"c{i}", "add", {"amount": 1})
    second = cluster.define("second").start(wait=False)
    second.daemon.wait_for_log("daemon.started")
    assert second.stop() == 0
    assert [first.ask("counter", f"c{i}", "get") for i in range(20)] == [1] * 20
