"""`shardbusctl spread` on real nodes."""

import pytest
from daemons import SLOWER


def join(cluster, name, *flags):
    cluster.add(name, *flags)
    cluster.wait()


def spread(cluster, copies, *flags):
    placed = cluster.ctl_json("spread", "kv", "hot", "--copies", str(copies), *flags)["copies"]
    assert all(copy["pinned_to"] == copy["node"] for copy in placed)
    return "".join(copy["node"] for copy in placed)


def test_only_eligible_nodes_get_copies(cluster):
    role = ["--builtin-role", "store"]
    join(cluster, "a", *role, "--roles", "store")
    cluster.ctl_json("ask", "kv", "hot", "set", "7")
    cluster.ctl_json("rebalance", "--suspend")  # so that no other node owns a shard
    join(cluster, "proxy", *role, "--roles", "store", "--proxy", "true")
    join(cluster, "roleless", *role)
    for name in "bc":
        join(cluster, name, *role, "--roles", "store")
    cluster.ctl_json("cordon", "c")
    two = spread(cluster, 4)
    assert sorted(two) == list("aabb")
    cluster.ctl_json("uncordon", "c")
    assert spread(cluster, 4) == two
    three = spread(cluster, 4, "--repin")
    assert set(three) == set("abc") and sum(x != y for x, y in zip(two, three)) == 1
    cluster.ctl_json("--timeout", f"{55 * SLOWER}s", "drain", "a")  # 768 moves, one by one
    assert sorted(spread(cluster, 4)) == list("bbcc")
    assert cluster.ctl_json("ask", "kv", "hot", "get") == {"reply": 7}
    cluster.ctl_json("spread", "kv", "hot", "--copies", "4", "--undo")
    assert cluster.ctl_json("moves")["pins"] == []


@pytest.mark.full
def test_pins_are_respected_and_copies_return_after_a_restart(cluster):
    for name in "abc":
        join(cluster, name)
    first = cluster.ctl_json("where", "kv", "hot")
    other = next(name for name in "abc" if name != first["owner"])
    cluster.ctl_json("move", f"kv:{first['shard']}", other, "--pin")
    placed = spread(cluster, 3)
    assert placed[0] == other and sorted(placed) == list("abc")
    assert cluster["c"].stop() == 0
    join(cluster, "c")
    assert spread(cluster, 3) == placed


@pytest.mark.full
def test_mistakes_change_nothing(cluster):
    join(cluster, "a")
    for arguments, code, complaint in [
            (["nope", "x", "--copies", "2"], 1, "no_such_type"),
            (["kv", "x", "--copies", "65"], 2, "--copies"),
            (["kv", "x" * 250, "--copies", "2"], 2, "250 bytes")]:
        done = cluster.ctl("spread", *arguments)
        assert done.returncode == code and complaint in done.stderr, done.stderr
    shown = cluster.ctl("spread", "kv", "\x1b[2J", "--copies", "2", "--undo").stdout
    assert "\\x1b" in shown and "\x1b" not in shown
    for kind in ("kv", "echo", "counter"):
        cluster.ctl_json("spread", kind, "x", "--copies", "64")
    for number in range(100):
        pins = cluster.ctl_json("moves")["pins"]
        done = cluster.ctl("spread", "kv", f"y{number}", "--copies", "64")
        if done.returncode != 0:
            break
    assert "at most 256 pins" in done.stderr
    assert cluster.ctl_json("moves")["pins"] == pins
