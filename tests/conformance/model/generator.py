"""Draws histories from a seed."""

import random

from .history import DISRUPTIONS, FAILURES, OPTIONS, UNORDERED, Action, History, Step, is_valid

TYPES = 10
HISTORIES = 50
ACTION_WEIGHTS = {"ask": 10, "send": 1, "read": 3, "cancel": 2, "repeat": 2, "watch": 1,
                  "activate": 0.5, "passivate": 2, "release": 2, "enqueue": 2}
STEP_WEIGHTS = {"change": 5, "emit": 5, "tell": 3, "reminder": 1, "cancel_reminder": 1,
                "due_reminder": 1, "timer": 1, "task": 2, "wait": 2, "erase": 1, "stop": 0.5}
CALL_WEIGHTS = {"ask": 5, "send": 1, "read": 3}
KEYS = ("a", "b", "c", "long")
NAMES = {"change": KEYS, "emit": KEYS, "reminder": "xy", "cancel_reminder": "xy",
         "task": ("change", "change", "emit", "reminder")}


def _pick(draw, weights):
    return draw.choices(list(weights), weights.values())[0]


def _step(draw):
    do = _pick(draw, STEP_WEIGHTS)
    has_amount = do in ("change", "emit", "tell", "due_reminder", "timer", "task")
    return Step(do, draw.choice(NAMES.get(do, [""])), draw.randrange(9) if has_amount else 0)


def _script(draw, do):
    if do == "read":
        steps = [Step("wait")] * (draw.random() < 0.2)
    elif do in ("ask", "send", "enqueue", "cancel", *DISRUPTIONS):
        steps = [_step(draw) for _ in range(draw.randrange(5))]
    else:
        return ()
    if do not in ("cancel", "kill") and draw.random() < 0.3:
        steps.append(Step(draw.choice(("reject", *FAILURES))))
    return tuple(steps)


def _action(draw, options, do):
    while not is_valid(options, action := Action(do, _script(draw, do))):
        pass
    return action


def _burst(draw, options):
    """Waits are rare in it, because a node sends ahead only the calls of a quick method."""
    script = []
    for _ in range(draw.randrange(4, 25)):
        call = _action(draw, options, _pick(draw, CALL_WEIGHTS))
        script.append(Step(call.do, draw.choice(("", "with_id")) * (call.do == "ask")))
        for step in call.script:
            if step.do not in ("wait", *UNORDERED):
                script.append(step)
            elif step.do == "wait" and draw.random() < 0.5:
                script.append(Step("wait", draw.choice(("", "long", "long"))))
    return Action("burst", tuple(script))


def _with_burst(draw, history):
    actions = list(history.actions)
    actions.insert(draw.randint(0, len(actions)), _burst(draw, history.options))
    return history._replace(actions=tuple(actions))


def _options(draw):
    options = frozenset(name for name in OPTIONS if draw.random() < 0.5)
    return options if "events" in options else options - {"snapshots"}


def histories(seed):
    """They have the same disruptions, so that they can share a worker."""
    draw = random.Random(seed)
    types = [_options(draw) for _ in range(TYPES)]
    disruptions = draw.sample(DISRUPTIONS, len(DISRUPTIONS))
    drawn = []
    for number in range(HISTORIES):
        options, kinds = types[number % TYPES], []
        for ending in (*([one] for one in disruptions), []):
            kinds += [_pick(draw, ACTION_WEIGHTS) for _ in range(draw.randrange(6))] + ending
        drawn.append(History(options, tuple(_action(draw, options, do) for do in kinds)))
    return [_with_burst(draw, one) if draw.random() < 0.25 else one for one in drawn]
