"""`python -m shardbus dev`, as a user runs it."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess
import sys
import threading
import urllib.error
import urllib.request

import pytest
from daemons import BIN, SOURCE, environment
from ports import free_port
from shardbus.broker import Broker, BrokerError, find_program
from shardbus.dev.site import choose_port
from waiting import wait_until

APP = '''
import dataclasses, os, shardbus
import rates

@dataclasses.dataclass
class State:
    total: int = 0

class Base:
    state: State
    def __init__(self, ctx): pass
    def add(self, amount: int):
        self.state.total += amount * rates.RATE
        return self.state.total
    def die(self): os._exit(7)
    def late(self):
        import late
        return late.VALUE

@shardbus.host("counter", shards=4, persistence="state")
class Counter(Base): pass

@shardbus.host("memory", shards=2)
class Memory(Base): pass
'''
PATIENCE = 90
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def runs(pid):
    with contextlib.suppress(OSError):
        return ") Z " not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    return False


class Dev:
    def __init__(self, folder, *arguments):
        port = free_port()
        self.url, self.log, self.seen = f"http://127.0.0.1:{port + 1}", folder / f"{port}.log", 0
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-m", "shardbus", "dev", f"--port={port}",
                 f"--gateway-port={port + 1}", f"--console-port={port + 2}", *arguments],
                cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=environment(PYTHONPATH=str(SOURCE / "bindings/python"),
                                SHARDBUS_BIN_DIR=str(BIN), SHARDBUS_PROXY="true"))

    def expect(self, pattern):
        found = wait_until(lambda: re.compile(pattern).search(self.log.read_text(), self.seen),
                           f"it prints {pattern}", PATIENCE)
        self.seen = found.end()
        return found

    def ask(self, kind, method, payload=None):
        try:
            return json.load(HTTP.open(f"{self.url}/v1/{kind}/a/{method}",
                                       json.dumps(payload).encode()))
        except urllib.error.HTTPError as error:
            return json.load(error)["code"]

    def try_suggestion(self):
        url, *body = shlex.split(self.expect(r"Try +curl (.*)\n")[1])
        return json.load(HTTP.open(url, body[1].encode() if body else None))

    def children(self):
        return [int(path.parent.name) for path in pathlib.Path("/proc").glob("[0-9]*/stat")
                if self._is_parent(path)]

    def _is_parent(self, stat):
        with contextlib.suppress(OSError):
            return int(stat.read_bytes().rpartition(b")")[2].split()[1]) == self.process.pid

    def end(self, number):
        children = self.children()
        assert children
        self.process.send_signal(number)
        code = self.process.wait(PATIENCE)
        wait_until(lambda: not any(map(runs, children)), "its children end", PATIENCE)
        return code


@pytest.fixture
def app(tmp_path):
    folder = tmp_path / "my shop"
    folder.mkdir()
    (folder / "rates.py").write_text("RATE = 1\n")
    (folder / "app.py").write_text(APP)
    return folder / "app.py"


@pytest.fixture
def start(tmp_path):
    started = []

    def start_one(*arguments):
        started.append(Dev(tmp_path, *arguments))
        return started[-1]

    yield start_one
    for dev in started:
        dev.process.kill()
        dev.process.wait()
        print(dev.log.read_text())


def save(file, text):
    """Saves by rename and keeps the time, which cached bytecode would not notice."""
    new = file.with_suffix(".new")
    new.write_text(text)
    if file.exists():
        os.utime(new, ns=(0, file.stat().st_mtime_ns))
    new.rename(file)


def test_state_survives_reloads_mistakes_and_a_kill(start, app):
    dev = start(app)
    assert dev.try_suggestion() == 1
    assert [dev.ask(kind, "add", 5) for kind in ("counter", "memory")] == [5, 5]
    save(app.with_name("rates.py"), "RATE = 2\n")
    dev.expect("Reloaded counter, memory")
    assert [dev.ask(kind, "add", 5) for kind in ("counter", "memory")] == [15, 15]
    save(app, APP + "def (")
    dev.expect("SyntaxError.*\n.*keeps serving")
    assert dev.ask("counter", "add", 0) == 15
    save(app, APP.replace("shards=4", "shards=3"))
    dev.expect("Reloaded")
    assert dev.ask("counter", "add", 1) == 17
    assert "on all nodes" not in dev.log.read_text()
    dev.end(signal.SIGKILL)
    dev = start(app)
    dev.expect("Serving")
    assert dev.ask("counter", "add", 0) == 17
    assert dev.end(signal.SIGINT) == 0


def test_a_refused_reload_or_start_names_the_field(start, app):
    defined = APP.replace('host("counter", shards=4, persistence="state")', 'define("counter")')
    save(app, defined)
    dev = start(app)
    assert dev.try_suggestion() == 1
    save(app, defined.replace("total", "amount_left"))
    dev.expect("could not load the stored data.*`total`.*version to 2.*\n.*keeps serving")
    assert dev.ask("counter", "add", 5) == 5 and "Restarting" not in dev.log.read_text()
    assert dev.end(signal.SIGINT) == 0
    dev = start(app)
    assert dev.process.wait(PATIENCE) == 1
    dev.expect("could not load the stored data.*`total`")


def test_the_ticket_shop_runs_with_its_page(start):
    shop = SOURCE / "examples/tickets"
    dev = start(shop / "worker.py", "--static", shop / "web", "--data", "data")
    assert HTTP.open(dev.expect(r"Console +(.*)\n")[1]).status == 200
    assert dev.try_suggestion()
    dev.expect("Serving +cart, order, show")
    assert HTTP.open(dev.url).read() == (shop / "web/index.html").read_bytes()
    assert dev.end(signal.SIGTERM) == 0


@pytest.mark.full
def test_types_methods_and_options_come_and_go(start, app):
    dev = start(app)
    dev.expect("Serving")
    assert dev.ask("counter", "add", 5) == 5
    save(app, APP.replace("def add", "def plus").replace('"memory"', '"other"'))
    dev.expect("Reloaded counter, other")
    assert [dev.ask(kind, "plus", 1) for kind in ("counter", "other", "memory")] == [
        6, 1, "no_such_type"]
    assert dev.ask("counter", "add", 1) == "no_such_method"
    for options in ("shards=5", "shards=5, persistence='state'", "shards=5, idle_timeout=9",
                    "shards=5, placement='ring'"):
        save(app, APP.replace("shards=2", options))
        dev.expect("Reloaded")
        assert [dev.ask(kind, "add", 0) for kind in ("counter", "memory")] == [6, 0]
    save(app, APP.replace("    def add", "    @shardbus.read_only\n    def get(self): return 9\n"
                          "    def add").replace("shards=2", options))
    assert dev.try_suggestion() == 9
    save(app, APP.replace("shards=2", "partitioner='absent'"))
    dev.expect("keeps serving")
    assert dev.ask("counter", "add", 0) == 6


@pytest.mark.full
def test_no_call_fails_during_reloads(start, app):
    dev, done = start(app), threading.Event()
    dev.expect("Serving")

    def count(kind):
        return [dev.ask(kind, "add", 1) for _ in iter(lambda: done.wait(0.005), True)]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        counts = pool.map(count, ("counter", "memory"))
        try:
            for _ in range(3):
                save(app, APP)
                dev.expect("Reloaded")
        finally:
            done.set()
    for totals in counts:
        assert totals and totals == list(range(1, len(totals) + 1))


@pytest.mark.full
def test_it_recovers_from_bad_code(start, app):
    dev = start(app)
    dev.expect("Serving")
    for code, shown in (("raise ValueError('\\x1b[2J')", r"ValueError: \\x1b"),
                        ("raise SystemExit(3)", "SystemExit"), ("", "has no entities"),
                        ("import time; print('hangs'); time.sleep(999)", "hangs"),
                        ("import absent" + APP, "No module named 'absent'")):
        save(app, code)
        dev.expect(shown)
        assert dev.ask("counter", "add", 0) == 0
    save(app.with_name("absent.py"), "")
    for value in (1, 2):
        save(app.with_name("late.py"), f"VALUE = {value}")
        dev.expect("Reloaded")
        assert dev.ask("counter", "late") == value
    dev.ask("counter", "die")
    dev.expect("exit code 7(?s:.*)Reloaded")
    assert dev.ask("counter", "add", 1) == 1


@pytest.mark.full
@pytest.mark.parametrize("validate", [False, True])
def test_the_suggested_arguments_fit_their_annotations(start, app, validate):
    app.write_text(f'''
import dataclasses, datetime as d, decimal, enum, typing, uuid, shardbus
Size = enum.Enum("Size", "S M")
@dataclasses.dataclass
class Bid:
    price: decimal.Decimal
    size: Size
@shardbus.host("it's/a lot", shards=1, validate={validate})
class Lot:
    def __init__(self, ctx): pass
    @shardbus.read_only
    def get(self): raise shardbus.Rejected("closed")
    def open(self, bids: list[Bid], at: d.datetime, day: d.date, span: d.timedelta, key: uuid.UUID,
             raw: bytes, pair: tuple[int, str], by: dict[str, float], mode: typing.Literal["x"]):
        return [bids[0].size.name, at.year]
''')
    assert start(app).try_suggestion() == ["S", 2099]


@pytest.mark.full
def test_a_start_that_cannot_work_names_the_remedy(start, app):
    first = start(app)
    first.expect("Serving")
    busy = first.url.rpartition(":")[2]
    for arguments, code, remedy in (
            ([app], 1, "another `shardbus dev`.*--data"),
            ([app, "--data=b", "--gateway-port", busy], 1, "choose another with --gateway-port"),
            ([app, "--data=b", "--use=Typo"], 1, "choose from Counter, Memory"),
            ([app, "--data", app], 1, "cannot write"),
            ([app.with_name("rates.py")], 1, "no entities; mark a class"),
            (["absent.py"], 2, "not a file")):
        dev = start(*arguments)
        assert dev.process.wait(PATIENCE) == code
        dev.expect(remedy)
    assert first.ask("counter", "add", 1) == 1


@pytest.mark.full
@pytest.mark.parametrize("marker, statement", [("__init__.py", "import rates"),
                                               ("other.py", "from . import rates")])
def test_a_file_in_a_package_finds_its_neighbours(start, app, marker, statement):
    app.write_text(APP.replace("import rates", statement))
    app.with_name(marker).touch()
    package = app.parent.rename(app.parent.with_name("shop"))
    assert start(package / "app.py").try_suggestion() == 1


def test_a_busy_default_port_is_replaced():
    with socket.create_server(("127.0.0.1", 0)) as busy:
        assert choose_port("--port", None, busy.getsockname()[1]) == 0


def test_a_broker_that_is_missing_or_does_not_start_says_why(monkeypatch, tmp_path):
    with pytest.raises(BrokerError, match="exit code 2.*--typo"):
        Broker(["--typo"])
    monkeypatch.setenv("SHARDBUS_BIN_DIR", str(tmp_path))
    with pytest.raises(BrokerError, match="unset the variable"):
        find_program("shardbusd")


def test_it_shows_lost_messages_and_commands_that_work(app, start):
    app.write_text(APP + '''
@shardbus.host("lot", shards=1, persistence="state", view=True)
class Lot(Base):
    def __init__(self, ctx): self.ctx = ctx
    def view(self): return {}
    def send(self, to): self.ctx.entity(to, "b").tell("wirte")
''')
    dev = start(app)
    assert "reindex" in dev.expect(r"(?s).*Serving")[0]
    dev.ask("lot", "send", "lot")
    dev.expect(r"outbox.dead_letter .*method=wirte.*\n.*--redeliver")
    for line in re.findall(r"`shardbusctl (.*?)`", dev.log.read_text()):
        subprocess.run([BIN / "shardbusctl", *shlex.split(line)], check=True, env=environment())
    dev.ask("lot", "send", "lto")
    dev.expect(r"outbox.stalled .*to_type=lto")


def test_it_shows_a_dropped_tell(app, start):
    app.write_text(APP + '''
@shardbus.host("sender", shards=1)
class Sender:
    def __init__(self, ctx): self.ctx = ctx
    def send(self): self.ctx.entity("memroy", "b").tell("add", 1)
''')
    dev = start(app)
    dev.expect("Serving")
    dev.ask("sender", "send")
    dev.expect(r"WARNING delivery.tell_dropped .*reason=no_such_type.*\n +It is lost")


def test_every_read_is_checked_for_a_write(start, app):
    save(app, APP.replace("    def die(", "    @shardbus.read_only\n"
                          "    def peek(self, amount): return self.add(amount)\n    def die("))
    dev = start(app)
    dev.expect("Serving")
    assert [dev.ask("counter", "peek", amount) for amount in [0] * 20 + [1]][-1] == 1
    dev.expect("peek is read_only, but it changed state.total")
