"""The package under web servers, gevent, uvloop and multiprocessing."""

import concurrent.futures
import contextlib
import http.client
import pathlib
import signal
import socket
import subprocess
import sys
import uuid

import pypi
import pytest
import shardbus
from daemons import PATIENCE, Daemon, Process, environment
from waiting import wait_until

SERVERS = ("gevent==26.9.0", "gunicorn==27.0.1", "uvicorn==0.59.1", "uvloop==0.24.0")
GUNICORN = "gunicorn process_models_app:wsgi --workers 2 --bind fd://{} -c hooks.py"
# Gunicorn loses a SIGTERM that reaches a worker while it starts.
HOOKS = "def post_worker_init(worker): worker.log.info('worker is up')"
UVICORN = "uvicorn process_models_app:asgi --lifespan off --fd {}"
PATCH = "from gevent import monkey; monkey.patch_all()"


@pytest.fixture(scope="module", name="node")
def fixture_node():
    with Daemon() as node:
        yield node.ready()


def settings(node, *folders):
    paths = [*folders, pathlib.Path(shardbus.__file__).parents[1], pathlib.Path(__file__).parent]
    return environment(SHARDBUS_NODE=node.address, PYTHONPATH=":".join(map(str, paths)))


@pytest.fixture(scope="class", name="worker")
def fixture_worker(node):
    with Process(sys.executable, "-m", "shardbus", "worker", "process_models_app:Parent",
                 env=settings(node)) as worker, shardbus.connect(node.address) as worker.bus:
        worker.wait_for_log("serving parent")
        yield worker


class TestWorkerProgram:
    @pytest.mark.parametrize("how", ["fork", *(pytest.param(how, marks=pytest.mark.full)
                                               for how in ("spawn", "forkserver"))])
    def test_a_handler_uses_a_pool_of_processes(self, worker, how):
        assert worker.bus.entity("parent", how).ask("compute", how, PATIENCE) == [1, 2, 3, 4]

    def test_a_child_does_not_inherit_the_handler_of_sigterm(self, worker):
        assert worker.bus.entity("parent", "p").ask("terminate", None, PATIENCE) == -signal.SIGTERM

    def test_a_child_that_has_only_just_been_forked_ends_with_sigterm(self, worker):
        assert worker.bus.entity("parent", "p").ask("terminate_at_once", 30, PATIENCE) == 30

    def test_remote_text_is_escaped(self, node, worker):
        done = subprocess.run([sys.executable, "-m", "shardbus", "ask", "parent", "p", "fail",
                               r'"a\u001b[2J\r\u202e\u009b\nERROR forged"'], env=settings(node),
                              capture_output=True, text=True, check=False)
        assert r"a\x1b[2J\x0d\xe2\x80\xae\xc2\x9b\x0aERROR forged" in done.stderr
        worker.wait_for_log("  ERROR forged")
        log = "".join(worker.lines())
        assert r"a\x1b[2J\x0d\xe2\x80\xae\xc2\x9b" in log and "\x1b" not in log


@pytest.mark.parametrize("install", ["signal.signal", "loop.add_signal_handler"])
def test_a_child_does_not_inherit_the_programs_own_handler_of_sigterm(node, install):
    program = f"""
import asyncio, shardbus, signal
from process_models_app import BUS, Parent
loop = asyncio.new_event_loop()
{install}(signal.SIGTERM, print)
with shardbus.Worker({node.address!r}, [Parent]):
    print(BUS.entity("parent", "p").ask("terminate_at_once", 10, 60))
loop.close()
"""
    assert subprocess.check_output([sys.executable, "-c", program], env=settings(node),
                                   timeout=PATIENCE) == b"10\n"


def run(node, program):
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True,
                          env=settings(node, pypi.install(*SERVERS)), timeout=PATIENCE, check=False)
    return done.stdout, done.stderr


@pytest.mark.full
def test_a_worker_on_uvloop(node):
    assert run(node, f"""
import shardbus, uvloop
from process_models_app import BUS, Parent
uvloop.install()
with shardbus.Worker({node.address!r}, [Parent]):
    print(max(BUS.entity("parent", "uv").ask(method) for method in ("add", "add_async") * 20))
""") == ("40\n", "")


@pytest.mark.full
@pytest.mark.parametrize("prelude", [PATCH, f"import shardbus; {PATCH}"])
def test_gevent_runs_a_client_and_refuses_a_worker(node, prelude):
    out, errors = run(node, f"""{prelude}
import gevent.pool, shardbus
from process_models_app import Parent, add
print(max(gevent.pool.Pool(8).map(add, [{uuid.uuid4().hex!r}] * 40)))
shardbus.Worker({node.address!r}, [Parent]).start()
""")
    assert out == "40\n" and "a worker needs real threads, but gevent" in errors


@pytest.mark.full
def test_the_greenlet_of_a_client_ends_in_a_forked_child(node):
    assert run(node, f"""{PATCH}
import os
from process_models_app import add
child = os.fork()
assert [add(f"forked {{child}}") for _ in range(200)][-1] == 200
if child:
    print(os.waitpid(child, 0)[1])
""") == ("0\n", "")


@pytest.mark.full
def test_a_client_says_that_gevent_came_too_late(node):
    program = f"from process_models_app import add; {PATCH}; add('late')"
    assert "patch before you connect" in run(node, program)[1]


@pytest.mark.full
@pytest.mark.parametrize("command", [
    GUNICORN, f"{GUNICORN} --preload", f"{GUNICORN} -k gevent", f"{GUNICORN} -k gevent --preload",
    f"{UVICORN} --loop asyncio", f"{UVICORN} --loop uvloop"])
def test_a_web_server(node, command, tmp_path):
    def get(path):
        with contextlib.closing(http.client.HTTPConnection(*address, timeout=PATIENCE)) as client:
            client.request("GET", path)
            return int(client.getresponse().read())

    (tmp_path / "hooks.py").write_text(HOOKS)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address, descriptor = listener.getsockname(), listener.fileno()
        with Process(sys.executable, "-m", *command.format(descriptor).split(), cwd=tmp_path,
                     env=settings(node, pypi.install(*SERVERS)), pass_fds=[descriptor]) as server:
            try:
                wait_until(lambda: "uvicorn" in command or str(server.lines()).count("is up") == 2)
                with concurrent.futures.ThreadPoolExecutor(8) as threads:
                    totals = sorted(threads.map(get, [f"/{uuid.uuid4()}"] * 40))
            finally:
                server.send(signal.SIGTERM)
                server.wait()
            assert totals == list(range(1, 41)) and "Traceback" not in server.log()
