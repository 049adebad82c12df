"""python3 -m shardbus, as a process."""

import json
import os
import pathlib
import subprocess
import sys

import pytest
import shardbus
from daemons import SOURCE
from fake_broker import FakeBroker
from shardbus.session import addresses
from shardbus import durations, payload_json

ENVIRONMENT = {**os.environ, "PYTHONPATH": str(SOURCE / "bindings/python")}
HERE = pathlib.Path(__file__).parent


def shell(*arguments, **more):
    return subprocess.run([sys.executable, "-m", "shardbus", *arguments],
                          env={**ENVIRONMENT, **more},
                          capture_output=True, text=True, timeout=60, check=False)


def test_ask_and_tell():
    with FakeBroker() as broker:
        to = ("--connect", broker.address)
        assert shell(*to, "tell", "counter", "c", "add", '{"amount": 3}').returncode == 0
        broker.wait_until(lambda: broker.seen[1] == 1)
        done = shell(*to, "ask", "counter", "c", "get")
        assert (done.returncode, json.loads(done.stdout)) == (0, 3)
        done = shell("ask", "counter", "c", "get", SHARDBUS_NODE=broker.address)
        assert (done.returncode, json.loads(done.stdout)) == (0, 3)
        failed = shell(*to, "ask", "counter", "c", "fly")
        assert failed.returncode == 1
        assert failed.stderr == "error: no_such_method: fly\n"


def test_times_are_printed_as_text_on_request():
    stamps = '[{"$ext": [-1, "0000000400000001"]}, {"$ext": [-1, "00000000"]}]'
    with FakeBroker() as broker:
        done = shell("--connect", broker.address, "ask", "echo", "e", "echo", stamps, "--iso-times")
    assert json.loads(done.stdout) == ["1970-01-01T00:00:01.000000001Z", "1970-01-01T00:00:00Z"]
    assert payload_json.to_json(payload_json.to_msgpack(stamps)) == stamps
    assert payload_json.to_json(b"\xd4\xff\x00", iso_times=True) == '{"$ext": [-1, "00"]}'


def test_addresses_and_durations_as_people_type_them():
    with FakeBroker() as broker:
        done = shell("--connect", f" 127.0.0.1:{broker.port} ,, TCP://127.0.0.1:{broker.port}",
                     "ask", "counter", "c", "get", "--timeout", "1m 30.5S")
        assert (done.returncode, done.stdout) == (0, "0\n")


def test_an_undelivered_tell_is_a_failure():
    with FakeBroker(credit=(0, 0)) as broker:
        fast = ("import sys, shardbus.__main__ as m; from shardbus.session import final_flush; "
                "final_flush.PATIENCE = 0; sys.exit(m.main())")
        done = subprocess.run([sys.executable, "-c", fast, "--connect", broker.address, "tell",
                               "counter", "c", "add", "--timeout", "10ms"], env=ENVIRONMENT,
                              capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 1 and "1 tell not confirmed by a node" in done.stderr


@pytest.mark.parametrize("given, parsed", [
    ("tcp://a:1, tcp://b:2", ("tcp://a:1", "tcp://b:2")),
    (" host:7400\n", ("tcp://host:7400",)),
    ([",a:1,,", "", "TCP://b:2 , Tcp://a:1"], ("tcp://a:1", "tcp://b:2")),
    ("tcp://lo:*;a:1, [::1]:0;[::1]:2", ("tcp://lo:*;a:1", "tcp://[::1]:0;[::1]:2")),
    ("[::1]:1,tcp://[fe80::1%lo]:2", ("tcp://[::1]:1", "tcp://[fe80::1%lo]:2"))])
def test_address_lists(given, parsed):
    assert addresses.listed(given) == parsed


@pytest.mark.parametrize("given", ["", " , ", [None], b"a:1", "a:1 b:2", "a:1/", "://a:1",
                                   "lo;a:1", ";a:1", "lo:0;", "lo:65536;a:1", "lo:0;lo:0;a:1"])
def test_bad_address_lists(given):
    with pytest.raises(shardbus.BadAddress):
        addresses.listed(given)


@pytest.mark.parametrize("text, seconds", [
    ("30.5", 30.5), ("1e3", 1000), ("1.5s", 1.5), ("1m30s", 90), (" 5 s ", 5), ("1H", 3600),
    ("250MS", 0.25), ("1d 1h 1m 1s 500ms", 90061.5), (".5m", 30)])
def test_durations(text, seconds):
    assert durations.seconds(text) == seconds


@pytest.mark.parametrize("text", ["", "s", "1m30", "5 x", "-1s", "1.2.3s", "1 m s", "1,5s"])
def test_bad_durations(text):
    with pytest.raises(ValueError, match="is not a duration"):
        durations.seconds(text)


def test_json_that_only_python_reads_is_still_accepted():
    packed = payload_json.to_msgpack('[NaN, -Infinity, {"a": 1, "a": 2}]')
    assert json.loads(payload_json.to_json(packed)) == [
        {"$float": "nan"}, {"$float": "-inf"}, {"a": 2}]


@pytest.mark.parametrize("reply", [b"\xc1", b"\x92\x01", b"\x01\x02", b"\xc7\x05\x01a", b"\xc9\x00",
                                   b"\xa5ab", b"\xdd\xff\xff\xff\xff", b"\x91" * 5000],
                         ids=range(8))
def test_a_reply_that_is_not_msgpack_is_an_error(reply):
    with pytest.raises(shardbus.DecodeFailed):
        payload_json.to_json(reply)


def test_worker():
    with FakeBroker() as broker:
        command = [sys.executable, "-m", "shardbus", "--connect", broker.address, "worker",
                   "shell_entities:Upper"]
        with subprocess.Popen(command, env=ENVIRONMENT, cwd=HERE) as process:
            try:
                broker.wait_until(lambda: broker.welcomed == 1, 30)
                with shardbus.connect(broker.address) as bus:
                    assert bus.entity("upper", "u").ask("say", {"text": "tea"}) == "TEA"
            finally:
                process.terminate()


@pytest.mark.full
def test_a_worker_ends_though_a_handler_does_not():
    with FakeBroker() as broker:
        command = [sys.executable, "-m", "shardbus", "--connect", broker.address, "worker",
                   "shell_entities:Stuck"]
        with subprocess.Popen(command, env=ENVIRONMENT, cwd=HERE, stdout=subprocess.PIPE,
                              text=True) as process:
            try:
                broker.wait_until(lambda: broker.welcomed == 1, 30)
                with shardbus.connect(broker.address) as bus:
                    bus.entity("stuck", "s").tell("hang")
                    assert process.stdout.readline() == "hangs\n"
                process.terminate()
                assert process.wait(30) == 6  # it has abandoned the handler
            finally:
                process.kill()


def test_a_missing_package_is_named_with_where_it_comes_from(tmp_path):
    (tmp_path / "msgpack.py").write_text(
        "raise ModuleNotFoundError(\"No module named 'msgpack'\", name='msgpack')\n")
    path = os.pathsep.join([str(tmp_path), ENVIRONMENT["PYTHONPATH"]])
    done = shell("--help", PYTHONPATH=path)
    assert done.returncode != 0 and "-m pip install pyzmq msgpack" in done.stderr


def test_mistakes_are_one_line():
    done = shell("worker", "no_such_module:Upper")
    assert done.returncode == 2
    assert done.stderr == "error: No module named 'no_such_module'\n"
    for name in ("shell_entities", "shell_entities:", ":Upper"):
        done = shell("worker", name)
        assert done.returncode == 2
        assert done.stderr == f"error: {name!r} names no class; write MODULE:CLASS\n"
