"""Loads the scenarios, and plays their steps (scenarios/README.md)."""

import contextlib
import hashlib
import re
import signal
import time

import msgpack
import pytest
import yaml
from daemons import SOURCE
from raw_peer import wait_until
from runners import HERE, PATIENCE

REGISTRY = {name: {"code": int(code), "may_have_happened": happened == "true"}
            for code, name, happened in re.findall(
                r"^SHARDBUS_ERROR\((\d+), (\w+), \w+, (\w+),",
                (SOURCE / "include/shardbus/errors.def").read_text(), re.M)}
EXPECTATIONS = ("value", "at_least", "error", "text", "remember")
TIMEOUT_MS = 30000


def pattern(size):
    return (bytes(range(251)) * (size // 251 + 1))[:size]


class Loader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
    pass


for tag, make in {"!hex": bytes.fromhex, "!zeros": lambda size: bytes(int(size)),
                  "!bytes": lambda size: pattern(int(size)),
                  "!digest": lambda size: hashlib.sha256(pattern(int(size))).hexdigest()}.items():
    Loader.add_constructor(tag, lambda _, node, make=make: make(node.value))


def scenarios(full):
    """Returns a pytest parameter for each scenario and type; those that share a node first.

    Those that kill a runner come last, so that it need not start again.
    """
    found = [{**scenario, "name": f"{name}.{kind}", "type": kind}
             for path in sorted((HERE / "scenarios").glob("*.yaml"))
             for name, scenario in yaml.load(path.read_text("utf-8"), Loader).items()
             for kind in scenario.get("types", ["probe"]) if scenario.get("full", False) == full]
    return [pytest.param(scenario, id=scenario["name"])
            for scenario in sorted(found, key=lambda scenario: (
                "node" in scenario, any("kill" in step for step in scenario["steps"])))]


def play(processes, caller, host, scenario):
    processes.use(caller, host)
    if reason := processes.exclusion(scenario):
        pytest.skip(reason)
    try:
        with contextlib.ExitStack() as stack:
            own = "node" in scenario
            site = (stack.enter_context(processes.new_site(**scenario["node"])) if own
                    else processes.shared_site())
            player = Player(processes, site, scenario, "own" if own else "shared")
            began = time.monotonic()
            for number, step in enumerate(scenario["steps"], 1):
                print(f"{time.monotonic() - began:.2f} s, step {number}: {str(step)[:200]}")
                if reason := processes.exclusion(step):
                    print(f"excluded: {reason}")
                    continue
                player.step({key: step[key] for key in step if not key.startswith("not_for_")})
            player.finish()
    except BaseException:
        processes.reset()  # so that one failure does not cause others
        raise


def typed(value):
    """Makes 1, 1.0 and True differ, and a large value short enough to print."""
    if isinstance(value, dict):
        return {key: typed(item) for key, item in value.items()}
    if isinstance(value, list):
        return [typed(item) for item in value]
    if isinstance(value, bytes) and len(value) > 300:
        return len(value), hashlib.sha256(value).hexdigest()
    return type(value).__name__, value


def value_of(result):
    assert "value" in result, result
    return msgpack.unpackb(bytes.fromhex(result["value"]))


class Player:
    def __init__(self, processes, site, scenario, label):
        self._processes, self._site, self._scenario, self._label = processes, site, scenario, label
        self._background = {}
        self._open = []  # (role, the command that ends it, its field, label)
        self._variables = {"$stranger_key": site.stranger_key}

    def step(self, step):
        expected = {key: step.pop(key) for key in EXPECTATIONS if key in step}
        if "join" in step:
            self._check(self._background.pop(step["join"]).result(PATIENCE), expected)
        elif "event" in step:
            runner = self._processes.runner(step.pop("in", "host"))
            entity = step.pop("id", self._scenario["name"]).encode().hex()
            runner.take_event(**{"type": self._scenario["type"], "id_hex": entity, **step})
        elif "kill" in step:
            self._processes.kill(step["kill"])
            self._open = [item for item in self._open if item[0] != step["kill"]]
        elif "signal" in step:
            self._site.node.send(signal.Signals[step["signal"]])
            if step["signal"] in ("SIGKILL", "SIGTERM"):
                self._site.node.wait()
        elif "start" in step:
            self._site.start(step["start"])
        else:
            self._command(step, expected)

    def finish(self):
        assert not self._background, "a scenario must join what it starts"
        for role, do, field, label in sorted(self._open):
            self._processes.runner(role).call(do, **{field: label})

    def _command(self, step, expected):
        background, until = step.pop("background", None), step.pop("until", False)
        role, do, fields = self._translate(step)
        runner = self._processes.runner(role)
        if background:
            self._background[background] = runner.start(do, **fields)
            return
        if until:
            wait_until(lambda: value_of(runner.call(do, **fields)) >= expected.get(
                "at_least", expected.get("value")), f"{expected}", PATIENCE)
        result = runner.start(do, **fields).result(PATIENCE + fields["timeout_ms"] / 1000)
        self._check(result, expected)
        if do == "tell":
            self._variables["$accepted"] = result["accepted"]
            assert (result["accepted"] == fields["count"]) == ("error" not in result), result
        elif do in ("connect", "host") and "error" not in result:
            end = ("close", "client") if do == "connect" else ("stop", "worker")
            self._open.append((role, *end, fields[end[1]]))
        elif do in ("close", "stop"):
            field = "client" if do == "close" else "worker"
            self._open.remove((role, do, field, fields[field]))

    def _translate(self, step):
        """Fills in the defaults; returns the runner's role, the command and its fields."""
        do = step.pop("do", None) or next(key for key in ("ask", "tell", "load") if key in step)
        hosting = do in ("host", "stop")
        role = step.pop("in", "host" if hosting else "caller")
        fields = {"worker" if hosting else "client": self._label, "timeout_ms": TIMEOUT_MS, **step}
        if do in fields:
            fields = {"type": self._scenario["type"], "id": self._scenario["name"], "count": 1,
                      "method": fields.pop(do), **fields}
            if isinstance(fields["id"], bytes):
                fields["id_hex"] = fields.pop("id").hex()
        if "payload" in fields:
            payload = fields["payload"]
            if fields["method"] in ("relay", "send"):
                payload = {"type": self._scenario["type"], "payload": None, **payload}
            fields["payload"] = msgpack.packb(payload).hex()
        if do in ("connect", "host"):
            fields["addresses"] = [self._site.addresses.get(name, name)
                                   for name in fields.get("addresses", "a")]
            fields.update({key: self._site.keys[fields[key]]
                           for key in ("client_key", "server_key") if key in fields})
        if do == "host":
            # A node that replaces a killed one gets its name, and so need not wait for its leases.
            running = sum(item[1] == "stop" for item in self._open)
            fields.update(self._site.membership, node_name=f"host{running}")
        return role, do, fields

    def _check(self, result, expected):
        if "error" in expected:
            names = expected["error"]
            assert result.get("error") in ([names] if isinstance(names, str) else names), result
            # A language's own cancellation shares its name with the node's error, but has no code.
            if result["error"] != "cancelled" or "code" in result:
                assert REGISTRY.get(result["error"], {}).items() <= result.items()
            text = expected.get("text", "")
            assert self._variables.get(text, text) in result["text"]
            return
        assert "error" not in result, result
        if "remember" in expected:
            self._variables["$remembered"] = value_of(result)
        elif "at_least" in expected:
            assert value_of(result) >= expected["at_least"]
        elif "value" in expected:
            wanted = expected["value"]
            if isinstance(wanted, str) and wanted.startswith("$"):
                wanted = self._variables[wanted]
            assert typed(value_of(result)) == typed(wanted)
