"""`shardbusctl spread` on real nodes."""

import signal

from daemons import ctl


def spread(nodes, copies, *flags):
    placed = nodes.ctl("spread", "kv", "hot", "--copies", str(copies), *flags)["copies"]
    assert all(copy["pinned_to"] == copy["node"] for copy in placed)
    return "".join(copy["node"] for copy in placed)


def test_only_eligible_nodes_get_copies(nodes):
    role = ["--builtin-role", "store"]
    nodes.start("a", *role, "--roles", "store")
    nodes.ctl("ask", "kv", "hot", "set", "7")
    nodes.ctl("rebalance", "--suspend")  # so that no other node owns a shard
    nodes.start("proxy", *role, "--roles", "store", "--proxy", "true")
    nodes.start("roleless", *role)
    for name in "bc":
        nodes.start(name, *role, "--roles", "store")
    nodes.ctl("cordon", "c")
    two = spread(nodes, 4)
    assert sorted(two) == list("aabb")
    nodes.ctl("uncordon", "c")
    assert spread(nodes, 4) == two
    three = spread(nodes, 4, "--repin")
    assert set(three) == set("abc") and sum(x != y for x, y in zip(two, three)) == 1
    nodes.ctl("drain", "a")
    assert sorted(spread(nodes, 4)) == list("bbcc")
    assert nodes.ctl("ask", "kv", "hot", "get") == {"reply": 7}
    nodes.ctl("spread", "kv", "hot", "--copies", "4", "--undo")
    assert nodes.ctl("moves")["pins"] == []


def test_pins_are_respected_and_copies_return_after_a_restart(nodes):
    for name in "abc":
        nodes.start(name)
    first = nodes.ctl("where", "kv", "hot")
    other = next(name for name in "abc" if name != first["owner"])
    nodes.ctl("move", f"kv:{first['shard']}", other, "--pin")
    placed = spread(nodes, 3)
    assert placed[0] == other and sorted(placed) == list("abc")
    stopped = nodes.by_name.pop("c")
    stopped.send(signal.SIGTERM)
    assert stopped.wait() == 0
    nodes.start("c")
    assert spread(nodes, 3) == placed


def test_mistakes_change_nothing(nodes):
    nodes.start("a")
    for arguments, code, complaint in [
            (["nope", "x", "--copies", "2"], 1, "no_such_type"),
            (["kv", "x", "--copies", "65"], 2, "--copies"),
            (["kv", "x" * 250, "--copies", "2"], 2, "250 bytes")]:
        done = ctl("spread", *arguments, node=nodes.address)
        assert done.returncode == code and complaint in done.stderr, done.stderr
    shown = ctl("spread", "kv", "\x1b[2J", "--copies", "2", "--undo", node=nodes.address).stdout
    assert "\\x1b" in shown and "\x1b" not in shown
    for kind in ("kv", "echo", "counter"):
        nodes.ctl("spread", kind, "x", "--copies", "64")
    for number in range(100):
        pins = nodes.ctl("moves")["pins"]
        done = ctl("spread", "kv", f"y{number}", "--copies", "64", node=nodes.address)
        if done.returncode != 0:
            break
    assert "at most 256 pins" in done.stderr
    assert nodes.ctl("moves")["pins"] == pins
