"""Workers that stay alive while their connections keep breaking under a stored message."""

import threading

from deployment import DURABLE, TIMEOUT, cases
from proxy import Gate
from waiting import wait_until

CUTS = 6


@cases(("three-durable", "enqueued", 6), shape=DURABLE,
       message=("enqueued", "reminder", "tell"), workers=(1, 6))
def test_the_message_is_not_blamed(deploy, message, workers):
    def await_attached(count):
        wait_until(lambda: sum(len(node.admin("workers")["workers"]) for node in site) == count,
                   f"{count} workers are attached", TIMEOUT)

    site, passing = deploy(), threading.Event()
    passing.set()
    gates = [site.enter_context(Gate(node.address, passing)) for node in site]
    for _ in range(workers):
        site.join(gates)
    if message == "enqueued":
        site.alive[-1].client.entity("cart", "long").enqueue("work", {"seconds": 0})
    elif message == "reminder":
        site.call("long", "remind", method="work", seconds=0.01, payload={"seconds": 0})
    else:
        site.call("sender", "send", to="long", method="work", payload={"seconds": 0})

    started = 0
    for _ in range(CUTS):
        wait_until(lambda seen=started: len(site.notes("started")) > seen or site.dead_letters(),
                   "it runs again", TIMEOUT)
        assert not site.dead_letters()
        passing.clear()
        for gate in gates:
            gate.cut()
        await_attached(0)
        started = len(site.notes("started"))
        passing.set()
        await_attached(workers)
    (site.folder / "go").touch()
    site.wait_outboxes_empty()
    assert site.read(["long"]) == [1] and not site.dead_letters()
