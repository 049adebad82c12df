"""Runs every example."""

import signal
import subprocess
import sys

from daemons import BIN, SOURCE, Daemon, ctl, ctl_json, environment, read_line


def run(name, *arguments):
    return subprocess.run([BIN / f"example_{name}", *arguments], capture_output=True, text=True,
                          timeout=60, check=False, env=environment())


def test_counter():
    done = run("counter")
    assert (done.returncode, done.stdout) == (0, "3\n"), done.stderr


def test_chat_room_answers_the_asker_from_the_other_node():
    done = run("chat_room")
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == ["1 in the lobby", "ada on users, asked in lobby: pong",
                                        "nobody here is called bob"]


def test_shop_charges_a_repeated_checkout_once():
    done = run("shop")
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines() == ["ann: paid, total 8, balance 12, tea left 3",
                                        "bob: payment declined, total 0, balance 3, tea left 3",
                                        "eve: out of tea, total 0, balance 50, tea left 3"]


class Helper:
    """A program that serves a cluster until SIGTERM."""

    def __init__(self, *command):
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True,
                                        env=environment())

    def __enter__(self):
        assert read_line(self.process.stdout, "the example").startswith("ready")
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(30)


def test_host_joins_and_leaves():
    with Daemon("--name", "a") as broker:
        node = broker.ready().address
        with Helper(BIN / "example_host", "--seed", node, "--cluster", "shardbus") as host:
            assert ctl("wait", "--members", "2", "--type", "account", node=node).returncode == 0
            assert ctl_json("ask", "account", "x", "deposit", '{"amount": 5}', node=node) == {
                "reply": 5}
            done = ctl("ask", "account", "x", "withdraw", '{"amount": 6}', node=node)
            assert done.returncode == 4 and "the balance is too low" in done.stderr
            assert ctl_json("ask", "account", "x", "balance", node=node) == {"reply": 5}
            assert host.stop() == 0


def test_python_worker_hosts_carts():
    with Daemon("--name", "a") as broker:
        node = broker.ready().address
        worker = SOURCE / "examples/python_worker/worker.py"
        with Helper(sys.executable, worker, "--node", node) as helper:
            assert ctl("wait", "--type", "cart", node=node).returncode == 0
            for total in (3, 6):
                assert ctl_json("ask", "cart", "c", "add", '{"amount": 3}', node=node) == {
                    "reply": total}
            done = ctl("ask", "cart", "c", "explode", node=node)
            assert done.returncode == 1 and "no_such_method" in done.stderr
            assert helper.stop() == 0


def test_bank_continues_from_its_stored_events(tmp_path):
    for expected in ("ann 70, bob 30\n", "ann 140, bob 60\n"):
        done = run("bank", f"sqlite:{tmp_path}/bank.db")
        assert (done.returncode, done.stdout) == (0, expected), done.stderr


def test_durable_cart_survives_the_kill_of_worker_and_broker(tmp_path):
    def ask_and_kill(*message):
        with Daemon("--store", f"sqlite:{tmp_path}/shop.db") as broker:
            node = broker.ready().address
            command = [sys.executable, SOURCE / "examples/durable_cart/cart.py", node]
            with subprocess.Popen(
                    command, env=environment(PYTHONPATH=str(SOURCE / "bindings/python"))) as worker:
                try:
                    ctl_json("--timeout", "30s", "wait", "--type", "cart", node=node)
                    return ctl_json("ask", "cart", "ann", *message, node=node)["reply"]
                finally:
                    worker.kill()

    assert ask_and_kill("add", '{"name": "tea", "amount": 2}') == {"tea": 2}
    assert ask_and_kill("add", '{"name": "jam"}') == {"tea": 2, "jam": 1}
    assert ask_and_kill("discard") is None
    assert ask_and_kill("get") == {}
