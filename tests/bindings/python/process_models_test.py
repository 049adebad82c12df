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

SERVERS = ("gevent==24.11.1", "gunicorn==23.0.0", "uvicorn==0.32.1", "uvloop==0.21.0")
GUNICORN = "gunicorn process_models_app:wsgi --workers 2 --bind fd://{}"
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

    def test_remote_text_is_escaped(self, node, worker):
        done = subprocess.run([sys.executable, "-m", "shardbus", "ask", "parent", "p", "fail",
                               r'"a\u001b[2J\r\u202e\nERROR forged"'], env=settings(node),
                              capture_output=True, text=True, check=False)
        assert r"a\x1b[2J\x0d\xe2\x80\xae\x0aERROR forged" in done.stderr
        worker.wait_for_log("  ERROR forged")
        assert r"a\x1b[2J\x0d\xe2\x80\xae" in worker.log() and "\x1b" not in worker.log()


@pytest.mark.full
@pytest.mark.parametrize("prelude", [
    PATCH, f"import shardbus; {PATCH}", f"import process_models_app; {PATCH}",
    "import uvloop; uvloop.install()"])
def test_a_client_and_a_worker_after(node, prelude):
    program = f"""{prelude}
import shardbus
from process_models_app import BUS, Parent
with shardbus.Worker({node.address!r}, [Parent]), BUS:
    parent = BUS.entity("parent", {uuid.uuid4().hex!r})
    assert [parent.ask(method) for method in ("add", "add_async") * 20] == list(range(1, 41))
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True,
                          env=settings(node, pypi.install(*SERVERS)), timeout=PATIENCE, check=False)
    assert done.returncode == 0 and "Traceback" not in done.stderr, done.stderr


@pytest.mark.full
@pytest.mark.parametrize("command", [
    GUNICORN, f"{GUNICORN} --preload", f"{GUNICORN} -k gevent", f"{GUNICORN} -k gevent --preload",
    f"{UVICORN} --loop asyncio", f"{UVICORN} --loop uvloop"])
def test_a_web_server(node, command):
    def get(path):
        with contextlib.closing(http.client.HTTPConnection(*address, timeout=PATIENCE)) as client:
            client.request("GET", path)
            return int(client.getresponse().read())

    with socket.create_server(("127.0.0.1", 0)) as listener:
        address, descriptor = listener.getsockname(), listener.fileno()
        with Process(sys.executable, "-m", *command.format(descriptor).split(),
                     env=settings(node, pypi.install(*SERVERS)), pass_fds=[descriptor]) as server:
            try:
                with concurrent.futures.ThreadPoolExecutor(8) as threads:
                    totals = sorted(threads.map(get, [f"/{uuid.uuid4()}"] * 40))
            finally:
                server.send(signal.SIGTERM)
                server.wait()
            assert totals == list(range(1, 41)) and "Traceback" not in server.log()
