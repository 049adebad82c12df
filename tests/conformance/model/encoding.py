"""Translates between histories and what the runners' model entity reads and writes."""

import msgpack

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
            for index, step in enumerate(script)]


def type_spec(name, options):
    hook = [_step("unless", "born", steps=payload(options, hook_script(options), name))]
    return {"type": name, "persistence": "events" if "events" in options else "state",
            "snapshot_every": 3 * ("snapshots" in options),
            "max_concurrency": LIMIT * ("limit" in options),
            "on_activate": hook if "on_activate" in options else None,
            "on_deactivate": [] if "on_deactivate" in options else None,
            **{flag: flag in options for flag in ("map", "view", "random", "coalesce")}}


def value_of(state):
    items = (state["items"] or {}).items()
    return Value(state["total"], frozenset((key.rstrip("."), amount) for key, amount in items))


def stored_value(row):
    """Recovers the answer of `store_state` without a package."""
    value = value_of(msgpack.unpackb(row["state"])) if row["has_state"] else None
    for stored in row["events"]:
        event = msgpack.unpackb(stored["event"])
        value = (value or Value()).changed(event["key"].rstrip("."), event["amount"])
    return value
