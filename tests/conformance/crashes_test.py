"""Workers and clients are killed again and again."""

import contextlib
import random

import msgpack
from daemons import ctl_json
from player import value_of
from processes import Site
from raw_peer import ask_once, wait_until
from runners import Runner

INCREMENTS, KILLS, ENTITIES = 100_000, 50, 20
ONE = msgpack.packb(1).hex()


def start_worker(stack, name, site):
    runner = stack.enter_context(Runner(name))
    runner.call("host", worker="w", addresses=[site.addresses["a"]], timeout_ms=60000)
    return runner


def connect(runner, site, label="c", **more):
    runner.call("connect", client=label, addresses=[site.addresses["a"]], timeout_ms=60000, **more)


def total(site, kind, entity):
    return ask_once(site.addresses["a"], kind, entity, "get") or 0


def test_each_retried_increment_is_applied_once(name, tmp_path):
    """Each round kills the worker once a random part of that round's increments is committed."""
    share, chance = INCREMENTS // KILLS, random.Random(1)
    with Site(tmp_path) as site, Runner(name) as caller, contextlib.ExitStack() as stack:
        connect(caller, site)
        worker, interrupted = start_worker(stack, name, site), 0
        for number in range(KILLS):
            kind = ("ledger", "journal")[number % 2]
            goal = total(site, kind, "e0") + chance.randint(1, share // ENTITIES // 4)
            load = caller.start("load", client="c", type=kind, id="e", entities=ENTITIES,
                                method="add", payload=ONE, count=share, in_flight=ENTITIES,
                                retry=True, timeout_ms=120000)
            while total(site, kind, "e0") < goal:  # each ask waits for a commit
                assert not load.done() or "error" not in load.result(), load.result()
            worker.kill()
            interrupted += not load.done()
            worker = start_worker(stack, name, site)
            assert "error" not in load.result(300), load.result()
        for kind in ("ledger", "journal"):
            totals = [total(site, kind, f"e{index}") for index in range(ENTITIES)]
            assert totals == [INCREMENTS // 2 // ENTITIES] * ENTITIES
        print(f"{interrupted} of {KILLS} kills interrupted the increments")
        assert interrupted > KILLS // 2, "the kills came too late to prove anything"


def test_clients_of_one_name_do_not_disturb_each_other(name, tmp_path):
    """500 rounds in which one or both of two clients leave; every 50th kills a process."""
    def ask(runner, label):
        assert value_of(runner.call("ask", client=label, type="echo", id="e", method="echo",
                                    payload=msgpack.packb(label).hex(), timeout_ms=30000)) == label

    with contextlib.ExitStack() as stack:
        # The session of a killed client may last for four ping intervals.
        site = stack.enter_context(Site(tmp_path, ping="2s"))
        staying = stack.enter_context(Runner(name))

        def sessions():
            return ctl_json("status", node=site.addresses["a"])["sessions"]

        idle, leaving = sessions(), stack.enter_context(Runner(name))
        for number in range(500):
            clients = [(staying, "a"), (leaving, "b")]
            for runner, label in clients[::1 if number % 3 else -1]:
                connect(runner, site, label, name="kiosk-1")
            for client in clients:
                ask(*client)
            if number % 50 == 0:
                leaving.kill()
                leaving = stack.enter_context(Runner(name))
            else:
                leaving.call("close", client="b")
            ask(staying, "a")
            if number % 50 in (0, 1):
                wait_until(lambda: sessions() == idle + 1, "one client is left", 90)
            staying.call("close", client="a")
        wait_until(lambda: sessions() == idle, "no client is left", 90)
        assert site.node.process.poll() is None
