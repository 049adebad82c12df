"""Runs every example."""

import socket
import subprocess
import sys

import pytest
from daemons import BIN, SOURCE, Process, environment, free_port


def run(name, *arguments, cwd=None):
    return subprocess.run([BIN / f"example_{name}", *arguments], capture_output=True, text=True,
                          timeout=60, check=False, env=environment(), cwd=cwd)


def test_wallet(tmp_path):
    for total in ("5\n", "10\n"):
        done = run("wallet", cwd=tmp_path)
        assert (done.returncode, done.stdout) == (0, total), done.stderr


def test_counter():
    done = run("counter")
    assert (done.returncode, done.stdout) == (0, "3\n"), done.stderr


@pytest.mark.full
def test_chat_room_answers_the_asker_from_the_other_node():
    done = run("chat_room")
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == ["1 in the lobby", "ada on users, asked in lobby: pong",
                                        "nobody here is called bob"]


@pytest.mark.full
def test_shop_charges_a_repeated_checkout_once():
    done = run("shop")
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == ["ann: paid, total 8, balance 12, tea left 3",
                                        "bob: payment declined, total 0, balance 3, tea left 3",
                                        "eve: out of tea, total 0, balance 50, tea left 3"]


def serve(cluster, *command):
    """Starts a program that serves the cluster until SIGTERM."""
    program = cluster.spawn(*command, env=environment())
    assert program.first_line.startswith("ready")
    return program


def test_host_joins_and_leaves(cluster):
    node = cluster.add("a")
    host = serve(cluster, BIN / "example_host", "--seed", node.address, "--cluster", "shardbus")
    cluster.wait(2, ["account"])
    assert node.ctl_json("ask", "account", "x", "deposit", '{"amount": 5}') == {"reply": 5}
    done = node.ctl("ask", "account", "x", "withdraw", '{"amount": 6}')
    assert done.returncode == 4 and "the balance is too low" in done.stderr
    assert node.ctl_json("ask", "account", "x", "balance") == {"reply": 5}
    host.terminate()
    assert host.wait() == 0


def test_python_worker_hosts_carts(cluster):
    node = cluster.add("a")
    worker = serve(cluster, sys.executable, SOURCE / "examples/python_worker/worker.py", "--node",
                   node.address)
    cluster.wait(types=["cart"])
    for total in (3, 6):
        assert node.ctl_json("ask", "cart", "c", "add", '{"amount": 3}') == {"reply": total}
    done = node.ctl("ask", "cart", "c", "explode")
    assert done.returncode == 1 and "no_such_method" in done.stderr
    worker.terminate()
    assert worker.wait() == 0


@pytest.mark.full
def test_bank_continues_from_its_stored_events(tmp_path):
    for expected in ("ann 70, bob 30\n", "ann 140, bob 60\n"):
        done = run("bank", f"sqlite:{tmp_path}/bank.db")
        assert (done.returncode, done.stdout) == (0, expected), done.stderr


@pytest.mark.full
def test_durable_cart_survives_the_kill_of_worker_and_broker(cluster, tmp_path):
    def ask_and_kill(*message):
        node = cluster.add("a", "--store", f"sqlite:{tmp_path}/shop.db")
        node.attach(sys.executable, SOURCE / "examples/durable_cart/cart.py", node.address,
                    ready=False)
        cluster.wait(types=["cart"])
        reply = node.ctl_json("ask", "cart", "ann", *message)["reply"]
        node.kill()
        return reply

    assert ask_and_kill("add", '{"name": "tea", "amount": 2}') == {"tea": 2}
    assert ask_and_kill("add", '{"name": "jam"}') == {"tea": 2, "jam": 1}
    assert ask_and_kill("discard") is None
    assert ask_and_kill("get") == {}


@pytest.mark.full
def test_telemetry_keeps_its_totals_and_stops_with_a_watcher(tmp_path):
    def send(line):
        with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
            connection.sendall(line.encode() + b"\n")
            return connection.makefile()

    cursor = "0"
    for start in (0, 30):
        with subprocess.Popen([BIN / "example_telemetry", f"sqlite:{tmp_path}/a.db", "0"],
                              stdout=subprocess.PIPE, text=True, env=environment()) as server:
            try:
                port = int(server.stdout.readline().rpartition(":")[2])
                send("watch mill").close()
                totals = send("watch mill")
                assert int(totals.readline()) == start
                for counter, answer in ((500 + start, "ok"), (20, "rejected: implausible"),
                                        (-1, "usage"), (530 + start, "ok")):
                    with send(f"report m1 mill {counter}") as answers:
                        assert answers.readline().startswith(answer)
                assert int(totals.readline()) == start + 30
                with send(f"audit mill {cursor}") as events:
                    cursor, change = events.readline().split()
                assert (cursor[0], change) == ("2" if start else "1", "+30")
            finally:
                server.terminate()
            assert server.wait(30) == 0
            totals.close()


def test_telemetry_takes_pushed_readings_and_feeds_a_dashboard(tmp_path):
    pull, pub = (f"tcp://127.0.0.1:{free_port()}" for _ in range(2))
    folder = SOURCE / "examples/telemetry"
    with (Process(BIN / "example_telemetry", f"sqlite:{tmp_path}/a.db", "0", pull, pub) as server,
          Process(sys.executable, folder / "dashboard.py", pub) as dashboard):
        assert server.line().startswith("listening")
        assert dashboard.line() == "connected"
        subprocess.run([sys.executable, folder / "meter.py", pull, "m2", "mill", "500", "530"],
                       check=True, timeout=60)
        assert dashboard.line() == "'mill' {'wh': 30}"
        server.terminate()
        assert server.wait() == 0
