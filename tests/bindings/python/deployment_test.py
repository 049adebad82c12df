"""What a worker declares, where it goes after a goodbye, and what it reports when it stops."""

import asyncio
import os
import socket
import sys
import threading

import pytest
import shardbus
from daemons import PATIENCE
from fake_broker import GOODBYE, NO_SESSION, OFFER, pack
from shardbus import InvalidArgument, Redelivery
from shardbus.stored_messages import decode_letter
from turn_broker import FAILED, TurnBroker
from waiting import wait_until

NOWHERE = "tcp://127.0.0.1:1"  # for workers that are never started


class Node(TurnBroker):
    """Answers a worker that leaves with `lost`, or not at all if that is None."""

    def __init__(self, lost=(), **options):
        super().__init__(**options)
        self.features += ["durable", "calls", "workers"]
        self.lost = lost

    def _part_if_done(self, peer, session):
        if self.lost is not None:
            self._send(peer, [GOODBYE, 0, None, *([self.lost] if self.lost else [])])


class Base:
    state: list

    def __init__(self, ctx):
        self.ctx = ctx

    def get(self):
        return self.state


def probe(members=(), meta=type, **options):
    return shardbus.host("probe", **options)(meta("Probe", (Base,), dict(members)))


def hook():
    return shardbus.on_dead_letter(lambda self, letter: None)


def hello(cls, **options):
    with Node() as node, shardbus.Worker(node.address, [cls], **options):
        return node.greetings[0]


def test_a_worker_declares_its_process_and_its_code():
    parent = probe({"pay": shardbus.redelivery(Redelivery(9, 1, 2))(lambda self: 0),
                    "lost": hook(), "size": property(len), "LIMIT": 3, "_own": lambda self: 0,
                    "make": classmethod(id), "begin": shardbus.on_activate(lambda self: 0)},
                   persistence="state", version=3, redelivery=Redelivery(), roles=["gpu", "eu"],
                   spread_zones=True)
    child = type("Child", (parent,), {"pay": lambda self: 1, "lost": lambda self, letter: 1})
    said = hello(child, max_pause=60)
    assert "workers" in said["features"] and said["types"][0][3:5] == ["eu,gpu", True]
    assert said["process"] == {"id": f"{socket.gethostname()}:{os.getpid()}", "language": "python",
                               "slots": [1, 4], "pools": {"probe": {"": 1, "$save": 0}},
                               "package": shardbus.__version__, "addresses": 1,
                               "max_pause_ms": 60_000}
    assert isinstance(said["behaviours"]["probe"].pop("description"), bytes)
    assert said["behaviours"]["probe"] == {
        "persistence": 1, "version": 3, "handlers": ["get", "lost", "make", "pay"],
        "redelivery": [["", 5, 100, 60_000], ["pay", 9, 1000, 2000]], "on_dead_letter": "lost",
        "activation_hook": True}


def test_handlers_that_cannot_be_listed_are_left_out():
    class Open(type):
        def __getattr__(cls, name):
            return cls.get if name.startswith("get_") else type.__getattribute__(cls, name)

    for cls in (probe(meta=Open), probe({f"m{number}": Base.get for number in range(1024)})):
        assert "handlers" not in hello(cls)["behaviours"]["probe"]


@pytest.mark.parametrize("setting, cls, options", [
    ("redelivery", probe(redelivery=Redelivery()), {}),
    ("redelivery", probe({"pay": shardbus.redelivery(Redelivery())(lambda self: 0)}), {}),
    ("on_dead_letter", probe({"lost": hook()}, persistence="state"), {}),
    ("several roles", probe(roles=["a", "b"]), {}),
    ("max_pause", probe(), {"max_pause": 60})])
def test_an_older_node_never_ignores_a_setting(setting, cls, options):
    with Node() as node, pytest.raises(shardbus.ConfigMismatch, match=f"workers.*{setting}"):
        node.features.remove("workers")
        shardbus.Worker(node.address, [cls], **options).start(PATIENCE)


@pytest.mark.parametrize("text, make", [
    ("max_attempts=0", lambda: Redelivery(0)),
    ("max_attempts=1000001", lambda: Redelivery(1_000_001)),
    ("backoff=nan", lambda: Redelivery(backoff=float("nan"))),
    ("exceeds max_backoff", lambda: Redelivery(backoff=61)),
    ("use a shardbus.Redelivery", lambda: probe(redelivery=5)),
    ("use a shardbus.Redelivery", lambda: shardbus.redelivery(Base.get)),
    ("roles has 'a,b'", lambda: probe(roles="a,b")),
    ("64 characters", lambda: probe(roles=["a" * 32, "b" * 32])),
    ("spread_zones=1", lambda: probe(spread_zones=1)),
    ("max_pause=86401", lambda: shardbus.Worker(NOWHERE, [probe()], max_pause=86_401)),
    ("only durable", lambda: probe({"lost": hook()})),
    ("keep one", lambda: probe({"a": hook(), "b": hook()}, persistence="state")),
    ("not a handler", lambda: probe({"_lost": hook()}, persistence="state")),
    ("both batch and on_dead", lambda: probe({"a": shardbus.batch(hook())}, persistence="state")),
    ("self, letter", lambda: probe({"a": shardbus.on_dead_letter(lambda self: 0)},
                                   persistence="state")),
    ("not a hook", lambda: probe({"on_dead_letter": Base.get}, persistence="state"))])
def test_mistakes(text, make):
    with pytest.raises(InvalidArgument, match=text):
        shardbus.Worker(NOWHERE, [make()])


@pytest.mark.parametrize("packed, payload", [(pack([1]), [1]), (b"", None), (None, None),
                                             (b"\xc1", b"\xc1")])
def test_the_payload_of_a_dead_letter(packed, payload):
    letter = decode_letter({"type": "t", "id": b"\xff", "method": "m", "payload": packed,
                            "error": "e", "text": "", "added later": 1})
    assert letter == shardbus.DeadLetter("t", b"\xff", "m", payload, "e", "", packed is None)


def test_after_a_goodbye_no_address_holds_the_worker_up(monkeypatch):
    monkeypatch.setattr("shardbus.session.session.HELLO_PATIENCE", 3600)
    monkeypatch.setattr("shardbus.session.goodbye_0_3.LEAVE_PATIENCE", 3600)
    monkeypatch.setattr("shardbus.worker.worker.new_sender", lambda: 5)  # the first of five
    with Node() as first, Node(reject={"code": 6, "retry_after_ms": 3_600_000}) as full, \
            Node() as last, socket.socket() as closed, \
            socket.create_server(("127.0.0.1", 0)) as silent:
        closed.bind(("127.0.0.1", 0))
        down = [f"127.0.0.1:{one.getsockname()[1]}" for one in (closed, silent)]
        addresses = [first.address, full.address, *down, last.address]
        with shardbus.Worker(addresses, [probe()]) as worker:
            worker.entity("echo", "e").ask_future("never", timeout=None)
            first.wait_until(lambda: first.messages)
            first.send_to_all(pack([GOODBYE, 0, None]) + pack([NO_SESSION, 0, None, {"code": 12}]))
            last.wait_until(lambda: last.welcomed, PATIENCE)


def test_stop_returns_and_logs_lost_states_once(caplog):
    with Node({"probe": 3}) as node, shardbus.Worker(node.address, [probe()]) as worker:
        report = worker.stop(PATIENCE)
    assert report == worker.stop() == shardbus.StopReport((), {"probe": 3}) and not report.clean
    assert caplog.text.count("3 of probe") == 1


@pytest.mark.parametrize("end", ["deadline", "discard", "crash", "save"])
def test_stop_reports_what_it_could_not_hand_over(end):
    entered, release = threading.Event(), threading.Event()
    cls = probe({"hang": lambda self: entered.set() or release.wait(), "save": lambda self: 1 / 0,
                 "load": lambda self, state: None})
    with Node(lost=None) as node, shardbus.Worker(node.address, [cls]) as worker:
        turn = node.invoke("hang")
        assert entered.wait(PATIENCE)
        stopping = threading.Thread(target=worker.stop, args=[0 if end == "deadline" else 3600])
        stopping.start()
        node.wait_until(lambda: node.seen[OFFER])
        if end == "discard":
            node.cancel(discard=True)
        elif end == "save":
            release.set()
            node.outcome(turn)
            assert node.outcome(node.deactivate(0)) == FAILED
        node.vanish() if end == "crash" else node.say_goodbye()
        if end == "crash":
            wait_until(lambda: worker.link.session.state != "open")
            release.set()
        stopping.join()
    release.set()
    abandoned = () if end == "save" else ("probe 'p' hang",)
    assert worker.stop() == shardbus.StopReport(abandoned, {"probe": 1})


@pytest.mark.parametrize("hangs, options, error", [
    (False, {}, asyncio.CancelledError),
    (False, {"fail_on_lost_state": True}, shardbus.UncleanStop),
    (True, {"stop_timeout": 0}, shardbus.UncleanStop)])
def test_how_serve_ends_after_a_loss(hangs, options, error):
    async def main(node):
        entered = asyncio.Event()

        async def work(self):
            entered.set()
            await asyncio.sleep(3600 * hangs)

        worker = shardbus.Worker(node.address, [probe({"work": work})])
        serving = asyncio.create_task(worker.serve(PATIENCE, **options))
        await asyncio.to_thread(node.wait_until, lambda: node.welcomed)
        node.invoke("work")
        await asyncio.wait_for(entered.wait(), PATIENCE)
        serving.cancel()
        await serving

    with Node({"probe": 1}) as node, pytest.raises(error):
        asyncio.run(main(node))


def test_the_options_of_the_command_line(cluster, tmp_path):
    (tmp_path / "app.py").write_text("import shardbus\n@shardbus.host('probe')\nclass Probe: ...")
    with Node({"probe": 2}) as node:
        worker = cluster.spawn(sys.executable, "-m", "shardbus", "--connect", node.address,
                               "worker", "app:Probe", "--max-pause", "1m", "--stop-timeout", "2m",
                               "--fail-on-lost-state", cwd=tmp_path, ready=False)
        worker.wait_for_log("serving")
        worker.terminate()
        assert worker.wait() == 6 and "2 of probe" in worker.log()
        assert node.greetings[0]["process"]["max_pause_ms"] == 60_000
