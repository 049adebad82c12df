"""Runs every fenced block of README.md; an unknown block or command fails.

Addresses are replaced by free ports. Commands that would build or test the project again run with
the extra arguments in NON_RECURSIVE.
"""

import contextlib
import os
import re
import shlex
import signal
import subprocess
import sys

import pytest
from cluster import patiently
from daemons import BIN, SLOWER, SOURCE, Daemon, Process, ctl, ctl_json, environment, free_port
from reader import Reader
from waiting import wait_until

README = (SOURCE / "README.md").read_text(encoding="utf-8")
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.S | re.M)
ADDRESS = re.compile(r"tcp://127\.0\.0\.1:\d+")
# Command: arguments to add, and text that it must print.
NON_RECURSIVE = {
    "bin/quickstart": (["--no-setup", "--bin", str(BIN), "--seconds", "1"], "all was right"),
    "tests/run": (["--help"], "usage: tests/run"),
}
SESSION_PROGRAMS = {"export", "shardbusd", "shardbusctl", "kill"}


def blocks(language):
    return [text for one, text in BLOCK.findall(README) if one == language]


def run(command, folder):
    """Returns the output of a command that must succeed; leaves none of its processes behind."""
    with subprocess.Popen(command, cwd=folder, env=environment(), stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          start_new_session=True) as process:
        try:
            output, _ = process.communicate(timeout=60 * SLOWER)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    assert process.returncode == 0, output
    return output


def check_first_application(text, folder):
    """Packages this build instead of compiling another."""
    package, install, dev, call = (line.partition("#")[0] for line in text.splitlines())
    (folder / "wallet.py").write_text(blocks("python")[0])
    with Reader(folder, environment()) as reader:
        reader.type(f"'{SOURCE}'/{package} --build '{BIN.parent}' --out build/packages")
        reader.type(install)
        reader.start_dev(dev)
        reader.type(call, "5")


def check_commands(text, folder):
    if text.startswith("bin/package"):
        check_first_application(text, folder)
        return
    for line in text.splitlines():
        command = " ".join(shlex.split(line, comments=True))
        assert command in NON_RECURSIVE, f"unknown command: {line}"
        arguments, expected = NON_RECURSIVE[command]
        assert expected in run([*command.split(), *arguments], SOURCE)


def check_session(text, folder):
    """Pastes the commands into one bash: each must succeed, and the output must be as shown."""
    free = {old: f"tcp://127.0.0.1:{free_port()}" for old in set(ADDRESS.findall(text))}
    script, shown = [], []
    for line in ADDRESS.sub(lambda found: free[found[0]], text).splitlines():
        if line.startswith("$ "):
            assert line.split()[1] in SESSION_PROGRAMS, f"unknown command: {line}"
            script += [line.removeprefix("$ "), "[ $? = 0 ] || exit 1"]
        else:
            shown.append(line)
    (folder / "build/release").mkdir(parents=True)
    (folder / "build/release/bin").symlink_to(BIN.resolve())
    assert run(["bash", "-c", "\n".join([*script, "wait"])], folder).splitlines() == shown


def check_embedding(text, _folder):
    """The C++ blocks together are a program that tests/examples runs."""
    assert text in blocks("cpp"), "unknown C++ program"
    assert "\n".join(blocks("cpp")) == (SOURCE / "examples/wallet/wallet.cpp").read_text()


def check_raw_client(text, folder):
    assert len(text.splitlines()) == 7 and ADDRESS.search(text), "unknown Python program"
    with Daemon() as broker:
        program = ADDRESS.sub(broker.ready().address, text)
        assert run([sys.executable, "-c", program], folder) == "3\n"
        misspelt = program.replace('"add"', '"ad"')
        assert run([sys.executable, "-c", misspelt], folder) == "[3, 'ad']\n"


def check_durable_entity(text, folder):
    """Broker and worker are killed after each reply."""
    (folder / "wallet.py").write_text(text)
    variables = {**environment(), "PYTHONPATH": str(SOURCE / "bindings/python")}
    for total in ("5\n", "10\n"):
        gateway = f"127.0.0.1:{free_port()}"
        with Daemon("--store", f"sqlite:{folder}/wallets.db",
                    "--gateway-listen", gateway) as broker:
            address = broker.ready().address
            code = f"import shardbus, wallet; shardbus.Worker({address!r}, [wallet.Wallet]).run()"
            with subprocess.Popen([sys.executable, "-B", "-c", code], cwd=folder,
                                  env=variables) as worker:
                try:
                    control = [BIN / "shardbusctl", *patiently(("--node", address))]
                    run([*control, "wait", "--type", "wallet"], folder)
                    assert run([*control, "ask", "wallet", "ann", "add", "5"], folder) == total
                    refusal = run(["curl", "-si", f"http://{gateway}/v1/wallet/ann/add",
                                   "-d", '"five"'], folder)
                    assert refusal.startswith("HTTP/1.1 400") and "amount" in refusal
                finally:
                    broker.process.kill()
                    worker.kill()


def check_subscriber(text, folder):
    """The broker and the publisher are the commands in the text before it."""
    flags = re.search(r"`shardbusd (.*--pub-listen.*?)`", README)[1].replace(":7404", ":0")
    publish = shlex.split(re.search(r"`shardbusctl (ask topic .*?)`", README)[1])
    with Daemon(*flags.split(), cwd=folder) as broker:
        address = broker.ready().address
        with Process(sys.executable, "-uc", ADDRESS.sub(broker.fields["pub"], text)) as subscriber:
            wait_until(lambda: ctl_json("status", node=address)["counters"]["pub_subscribers"])
            assert ctl(*publish, node=address).stdout == "1\n"
            assert subscriber.line() == "hello"


def check_python(text, folder):
    if "zmq.SUB" in text:
        check_subscriber(text, folder)
        return
    (check_durable_entity if "class Wallet" in text else check_raw_client)(text, folder)


def check_diagram(text, _folder):
    """There is nothing to run, provided that the block holds only edges."""
    node = r"\w+(\[[^]]+\])?"
    edge = rf"  {node} -->(\|[^|]+\|)? {node}\n"
    assert re.fullmatch(rf"flowchart LR\n({edge})+", text), "unknown diagram syntax"


CHECKS = {"sh": check_commands, "console": check_session, "cpp": check_embedding,
          "python": check_python, "mermaid": check_diagram}


def check(language, text, folder):
    assert language in CHECKS, f"unknown kind of block: {language!r}"
    CHECKS[language](text, folder)


# The `sh` blocks are slow, and quickstart_test.py runs bin/quickstart in the default run.
@pytest.mark.parametrize("block", [
    pytest.param(block, id=block[1], marks=[pytest.mark.full] if block[1] == "sh" else [])
    for block in BLOCK.finditer(README)])
def test_block(block, tmp_path):
    check(block[1], block[2], tmp_path)


def test_no_block_is_missing_or_overlooked():
    assert {language for language, _ in BLOCK.findall(README)} == set(CHECKS)
    assert not re.search(r"```|~~~|<pre|^(    |\t)", BLOCK.sub("", README), re.M)


@pytest.mark.parametrize("language", [*CHECKS, "toml", ""])
def test_unknown_content_fails(language, tmp_path):
    with pytest.raises(AssertionError, match="unknown"):
        check(language, "$ true\n", tmp_path)
