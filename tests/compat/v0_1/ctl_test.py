"""Commands, flags, JSON fields and exit codes of shardbusctl 0.1.0."""

import json
import re
import threading
from types import NoneType

import pytest
import shardbus

from .entities import Probe
from .harness import (
    BIN,
    PATIENCE,
    check_shape,
    fields,
    refusing_address,
    run,
    start_broker,
    wait_until,
)

CTL = BIN / "shardbusctl"
GENERATION = (int, str, int)
COUNTERS = """delivered forwarded replies errors_answered tells_dropped late_answers
    malformed_frames bad_frames unknown_kinds no_session rejected over_credit kicked stale_messages
    refused_sessions link_resets handler_failures shards_fenced forced_stops states_lost
    refused_releases stale_commands stream_repeats stream_gaps parked_in_moves poll_net_catches
    link_waiting_streams"""
GAUGES = """held_messages held_bytes local_waiting local_waiting_bytes strict_waiting
    worker_waiting_bytes parked_bytes pending_asks link_waiting link_waiting_accepted early_replies
    link_stream_bytes sessions peer_sessions link_inbox"""
STATUS = {
    "node": "a", "state": "up", "coordinator": "a", "authority": "full", "cluster": "shardbus",
    "downing": "keep-majority", "founded_anew_ms": None,
    **fields(str, "version listen peer gossip why held_back"),
    **fields(bool, "evidence ready"),
    **fields(int, """key incarnation cluster_id term members up unreachable min_members moves_open
        shards_owned entities sessions pending_asks uptime_ms"""),
    "counters": {**fields(int, COUNTERS), **fields(int, GAUGES),
                 **{f"{name}_limit": int for name in GAUGES.split()}},
}
MEMBER = {
    "state": "up", "phi": float, "roles": [str],
    **fields(str, "name front peer gossip zone version"),
    **fields(int, "key incarnation age capacity"),
    **fields(bool, "reachable oldest coordinator self cordoned draining"),
}
MOVE = {"type": str, "shard": int, "from": "a", "to": "b"}
ACTOR = ("--actor", "ada")


@pytest.fixture
def pair():
    """Two brokers with rebalancing suspended, so that `a` owns every shard."""
    flags = ("--roles", "web", "--handoff-timeout", "60s", "--failure-timeout", "60s")
    with start_broker("a", *flags) as first:
        check_shape(first.ctl("rebalance", "--suspend", *ACTOR), {"suspended": True})
        with start_broker("b", "--seeds", first.address, *flags) as second:
            check_shape(first.ctl("wait", "--members", 2, "--type", "kv", "--type", "echo"),
                        {"ready": True, "members": 2})
            yield first, second


def test_global_flags_and_environment(broker):
    assert run(CTL, "--help").stdout and run(CTL, "-h").stdout and run(CTL, "ask", "--help").stdout
    assert re.match(r"shardbusctl \d+\.\d+\.\d+", run(CTL, "--version").stdout)
    with refusing_address() as dead:
        both = f"{dead},{broker.address}"
        for flags, variable in ((["--node", dead, "--node", broker.address], dead),
                                ([f"--node={both}"], dead), ([], both)):
            done = run(CTL, "status", "--json", "--timeout", "1m", *flags,
                       env={"SHARDBUS_NODE": variable})
            assert json.loads(done.stdout)["listen"] == broker.address


def test_plain_output_that_scripts_read(broker):
    command = (CTL, "--node", broker.address)
    assert run(*command, "wait").stdout.split()[:2] == ["ready", "members=1"]
    assert json.loads(run(*command, "ask", "echo", "e", "say", "[1]").stdout) == [1]
    assert run(*command, "tell", "echo", "e", "say").stdout == ""


def test_status_shards_and_where(broker):
    check_shape(broker.ctl("status"), STATUS)
    table = {"type": str, "shard_count": 256, "shards": [(int, "a", GENERATION, "owner")]}
    tables = {one["type"]: one for one in broker.ctl("shards")}
    check_shape(tables, fields(table, "echo counter kv"))
    check_shape(broker.ctl("shards", "--type", "kv"), [{**table, "type": "kv"}])
    check_shape(broker.ctl("where", "kv", "x{a}"), {
        "type": "kv", "id": "x{a}", "tag": "a", "hash": "af63dc4c8601ec8c", "shard": 0x8C,
        "shard_count": 256, "owner": "a", "generation": GENERATION, "why": str})


def test_tell_ask_and_json_payloads(broker):
    check_shape(broker.ctl("tell", "counter", "c", "add", '{"amount": 3}'), {"told": True})
    check_shape(broker.ctl("ask", "counter", "c", "get"), {"reply": 3})
    values = [None, True, -2**63, 2**64 - 1, 1.5, "\u00e4", {"a": []}, {"$bin": "00ff"},
              {"$ext": [5, "00ff"]}, {"$str": "ff"}, {"$float": "nan"}, {"$map": [[1, 2]]}]
    assert broker.ctl("ask", "echo", "e", "say", "-", input=json.dumps(values))["reply"] == values
    broker.ctl("ask", "kv", "k", "set", '{"$map": [[1, {"$bin": "00ff"}]]}')
    with shardbus.connect(broker.address) as bus:
        assert bus.entity("kv", "k").ask("get") == {1: b"\x00\xff"}


@pytest.mark.parametrize("code, command", [
    (1, "ask counter c add []"), (1, "shards --type missing"), (1, "status missing"),
    (1, "move kv:256 a"), (1, "apply 1-1-1"),
    (2, "no-such-command"), (2, "status --no-such-flag"), (2, "ask kv k set {"), (2, "where"),
])
def test_exit_1_and_2(broker, code, command):
    check_shape(broker.ctl(*command.split(), code=code),
                {"error": {"exit_code": code, "text": str}})


def test_typed_errors_and_exit_3_to_5(broker):
    def error(code, number, name, may_have_happened):
        return {"error": {"exit_code": code, "number": number, "name": name, "text": str,
                          "hint": str, "may_have_happened": may_have_happened}}

    check_shape(broker.ctl("ask", "kv", "k", "missing", code=1),
                error(1, 3, "no_such_method", False))
    with refusing_address() as dead:
        done = run(CTL, "--node", dead, "--timeout", "100ms", "--json", "status", code=3)
    check_shape(json.loads(done.stderr), error(3, 31, "unreachable", False))
    with shardbus.Worker(broker.address, [Probe]):
        broker.ctl("wait", "--type", "probe")
        check_shape(broker.ctl("ask", "probe", "p", "throw", code=4),
                    error(4, 5, "handler_failed", True))
    check_shape(broker.ctl("wait", "--members", 2, timeout="100ms", code=5),
                {"error": {"exit_code": 5, "text": str}})


def test_move_pin_cordon_drain_and_history(pair):
    ctl = pair[0].ctl
    check_shape(ctl("move", "kv:1", "b", *ACTOR), {
        "shard": "kv:1", "from": "a", "to": "b", "pinned": False, "generation": GENERATION,
        "ms": int})
    check_shape(ctl("history", "--shard", "kv:1", "--limit", 1), [
        {**MOVE, "ago_ms": int, "generation": GENERATION, "why": "ordered", "actor": "ada"}])
    check_shape(ctl("history", "--shard", "kv:3"), [{"from": None, "why": "placed"}])
    assert len(ctl("history")) == 100
    check_shape(ctl("move", "kv:2", "later", "--pin"), {"pinned": True, "waits_for_node": True})
    check_shape(ctl("cordon", "b", *ACTOR), {"cordoned": "b"})
    check_shape(ctl("moves"), {
        "suspended": True, "cordoned": ["b"], "draining": list, "open": list, "waiting": int,
        "decides": True, "pins": [{"type": "kv", "shard": 2, "node": "later"}]})
    check_shape(ctl("unpin", "kv:2", *ACTOR), {"unpinned": "kv:2"})
    check_shape(ctl("drain", "b", "--deadline", "1m", "--undo-if-late", env={"USER": "grace"}),
                {"drained": "b", "shards": 1, "ms": int})
    check_shape(ctl("history", "--type", "kv", "--limit", 1),
                [{"why": "drained", "actor": "grace"}])
    check_shape(ctl("moves"), {"draining": ["b"]})
    check_shape(ctl("uncordon", "b", *ACTOR), {"uncordoned": "b"})
    check_shape(ctl("drain", "b", "--deadline", "1m", "--undo", *ACTOR), {"shards": 0})


def test_plan_apply_and_rebalance(pair):
    ctl = pair[0].ctl
    wait_until(lambda: ctl("plan")["moves"], "a plan with moves")
    plan = ctl("plan")
    check_shape(plan, {"plan": str, "frozen": str, "move_ms": {float, NoneType}, "moves": [
        {**MOVE, "why": "balance", "entities": int, "bytes": int, "pause_ms": {float, NoneType}}]})
    check_shape(ctl("apply", plan["plan"], "--deadline", "1m", *ACTOR),
                {"applied": plan["plan"], "moves": len(plan["moves"])})
    check_shape(ctl("plan"), {"move_ms": float})
    check_shape(ctl("rebalance"), {"suspended": True})
    check_shape(ctl("rebalance", "--resume"), {"suspended": False})


def test_move_in_progress(pair):
    first, second = pair
    proceed = threading.Event()

    @shardbus.host("slow", shards=1)
    class SlowToSave(Probe):
        def save(self):
            return proceed.wait(PATIENCE)

    def open_moves():
        # The move is refused until the coordinator knows of the second worker.
        run(CTL, "--node", first.address, "--timeout", "200ms", "move", "slow:0", "b", *ACTOR,
            code=None)
        return first.ctl("moves")["open"]

    with shardbus.Worker(first.address, [SlowToSave]):
        first.ctl("wait", "--type", "slow")
        first.ctl("ask", "slow", "s", "who")
        with shardbus.Worker(second.address, [SlowToSave]):
            moves = wait_until(open_moves, "an open move")
            proceed.set()
    check_shape(moves, [{**MOVE, "kind": str, "for_ms": int, "why": "ordered", "actor": "ada"}])


def test_members_and_down(pair):
    ctl = pair[0].ctl
    check_shape(ctl("members"), (MEMBER, MEMBER))
    check_shape(ctl("status", "b"), {"node": "b", "members": 2})
    check_shape(ctl("down", "b", code=1), {"error": {"exit_code": 1, "text": str}})
    check_shape(ctl("down", "b", "--force", *ACTOR), {"down": "b"})


def test_confirm_after_a_crash(pair):
    first, second = pair
    first.ctl("move", "kv:1", "b")
    second.process.kill()
    wait_until(lambda: len(first.ctl("members")) == 1, "the removal of the crashed broker")
    check_shape(first.ctl("status"), {"evidence": True})
    check_shape(first.ctl("confirm", *ACTOR), {"confirmed": True})
