"""Translates between histories and what the runners' model entity reads and writes."""

import msgpack

from .history import OPENINGS
from .oracle import Value, hook_script, tick_script

RECEIVER = "receiver"
LIMIT = 2
HOUR_MS = 3_600_000
# A node stores patches only for a state above 1 KiB.
LONG_KEY = "long".ljust(1500, ".")


def _step(do, name="", amount=0, to="", steps=()):
    return {"do": do, "name": name, "amount": amount, "type": RECEIVER, "id": to, "steps": steps}


def _encoded(options, step, receiver, gate):
    if step.do == "tell":
        return _step("tell", to=receiver, steps=[_step("change", "told", step.amount)])
    if step.do == "reminder":
        return _step("reminder", step.name, HOUR_MS)
    if step.do in ("due_reminder", "timer"):
        return _step(step.do.removeprefix("due_"), "due",
                     steps=payload(options, tick_script(options, step), receiver))
    if step.do == "task":  # its receiver and its reminder are named after its gate
        own = (gate, HOUR_MS) if step.name == "reminder" else ("task", step.amount)
        return _step("task", gate, steps=[_step(step.name, *own), _step("tell", to=gate)])
    if step.do in ("wait", "reject"):
        return _step(step.do, gate)
    name = LONG_KEY if step.name == "long" else step.name
    return _step("passivate" if step.do == "stop" else step.do, name, step.amount)


def gate_name(call, index):
    return f"{call}.{index}"


def payload(options, script, receiver, call=""):
    return [_encoded(options, step, receiver, gate_name(call, index))
            for index, step in enumerate(script) if step.do not in OPENINGS]


def message(options, method, script, receiver, call):
    """Returns the method and the payload that make the entity perform the script."""
    steps = payload(options, script, receiver, call)
    if not script or script[0].do not in OPENINGS:
        return method, steps
    do, name, amount = script[0]
    bonus = {"bonus": amount or None} if amount or name == "nil" else {}
    return "added" if do == "method" else "perform", {"steps": steps, **bonus}


def type_spec(name, options, release=1):
    hook = [_step("unless", "born", steps=payload(options, hook_script(options), name))]
    return {"type": name, "persistence": "events" if "events" in options else "state",
            "snapshot_every": 3 * ("snapshots" in options),
            "max_concurrency": LIMIT * ("limit" in options),
            "on_activate": hook if "on_activate" in options else None,
            "on_deactivate": [] if "on_deactivate" in options else None,
            "release": release if "releases" in options else 1,
            **{flag: flag in options
               for flag in ("map", "view", "random", "coalesce", "define", "new_event")}}


def value_of(state):
    items = (state["items"] or {}).items()
    return Value(state["total"], frozenset((key.rstrip("."), amount) for key, amount in items),
                 state.get("extra"))


def stored_value(row):
    """Recovers the answer of `store_state` without a package."""
    value = value_of({"extra": 0, **msgpack.unpackb(row["state"])}) if row["has_state"] else None
    for stored in row["events"]:
        event, value = msgpack.unpackb(stored["event"]), value or Value()
        value = (value.marked(event["mark"]) if event.get("mark")
                 else value.applied(event["key"].rstrip("."), event["amount"]))
    return value
