"""Runs the commands of the ticket shop's README in a shell, on ports of the test's own."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest
from daemons import BIN, PATIENCE, SLOWER, SOURCE, environment
from ports import free_address, free_port
from provider import Provider
from shop import Shop
from tickets.payment_service import Fault
from waiting import wait_until

README = (SOURCE / "examples/tickets/README.md").read_text()
(ON_SQLITE,) = re.findall(r"```console\n(.*?)```", README, re.S)


def check_transcript(transcript, folder, **variables):
    lines = transcript.splitlines()
    script = "\n".join(line[2:] for line in lines if line.startswith("$ "))
    env = environment(PATH=f"{BIN}:{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}",
                      PYTHONPATH=f"{SOURCE}/bindings/python:{SOURCE}/examples",
                      TICKETS_PAYMENTS=f"127.0.0.1:{free_port()}", **variables)
    with subprocess.Popen(["bash", "-c", script], cwd=folder, env=env, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          start_new_session=True) as shell:
        try:
            output = shell.communicate(timeout=8 * PATIENCE * SLOWER)[0]
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    assert output.splitlines() == [line for line in lines if not line.startswith("$ ")]


@pytest.mark.full
def test_the_commands_for_sqlite(tmp_path):
    address, gateway = free_address(), f"127.0.0.1:{free_port()}"
    check_transcript(ON_SQLITE.replace("127.0.0.1:8080", gateway), tmp_path,
                     SHARDBUS_LISTEN=address, SHARDBUS_NODE=address, TICKETS_GATEWAY=gateway,
                     WEB=f"{SOURCE}/examples/tickets/web")


def test_forget_purges_only_a_finished_order(tmp_path: pathlib.Path) -> None:
    with Provider(seed=0) as provider, Shop(f"sqlite:{tmp_path}/db", provider, tmp_path) as shop:
        def check(*lines: str) -> None:
            transcript = "\n".join(lines).replace("$ ", "$ python3 -m tickets ")
            check_transcript(transcript, tmp_path, SHARDBUS_NODE=shop.alive[0].address)

        shop.start("a")
        shop.join()
        check("$ open hamlet 2030-05-01T20:00+00:00 A:1:30")
        shop.office.choose("ann", "hamlet", ["A1"])
        provider.fault = lambda _: Fault.ERROR
        shop.office.checkout("ann", "anns-card")
        wait_until(lambda: shop.office.order("ann").card, "the order is placed")
        check("$ forget ann", "order_open: the status is charging")
        provider.fault = lambda _: None
        assert shop.office.wait_for_order("ann").card == "anns-card"
        check("$ forget ann", "$ forget ann", "$ seats hamlet", "A1 30.00 sold",
              "$ choose ann hamlet A1", "checked_out: cart ann is closed; use a new cart")
        assert shop.office.order("ann").card == ""
