"""What a long list of seeds costs a node that has joined."""

import pathlib
import re
import subprocess

from ports import free_address

ROUNDS = 50


def system_calls_per_round(node):
    """Traces the control thread. A round ends with the one poll that may sleep."""
    names = pathlib.Path(f"/proc/{node.daemon.process.pid}/task").glob("*/comm")
    (thread,) = [name.parent.name for name in names if name.read_text() == "sb-control\n"]
    calls = rounds = 0
    with subprocess.Popen(["strace", "-p", thread], stderr=subprocess.PIPE, text=True) as trace:
        for line in trace.stderr:
            calls += 1
            rounds += bool(re.match(r"p?poll\(\[.*\], \d+, (\{tv_sec=0, tv_nsec=)?[1-9]", line))
            if rounds == ROUNDS or calls > 1000 * ROUNDS:
                break
        trace.terminate()
        rest = trace.stderr.read()
    assert rounds == ROUNDS, line + rest
    return calls / rounds


def test_a_member_spends_no_system_calls_on_silent_seeds(cluster):
    first = cluster.add("first")
    few = cluster.add("few", seeds=[first.address])
    many = cluster.add("many", seeds=[first.address, *(free_address() for _ in range(30))])
    cluster.wait_settled()
    with_one, with_many = system_calls_per_round(few), system_calls_per_round(many)
    print(f"system calls per round: {with_one:.0f} with one seed, {with_many:.0f} with 31")
    assert with_many < with_one + 30
