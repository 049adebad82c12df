"""Draws histories from a seed."""

import random

from .history import (
    DISRUPTIONS,
    FAILURES,
    OPTIONS,
    ROLLS,
    STORED,
    UNORDERED,
    Action,
    History,
    Stage,
    Step,
    is_valid,
    possible,
)

TYPES = 10
HISTORIES = 40
ACTION_WEIGHTS = {"ask": 10, "send": 1, "read": 3, "cancel": 2, "repeat": 2, "watch": 1,
                  "activate": 0.5, "passivate": 2, "release": 2, "enqueue": 2}
STEP_WEIGHTS = {"change": 5, "emit": 5, "tell": 3, "reminder": 1, "cancel_reminder": 1,
                "due_reminder": 1, "timer": 1, "task": 2, "wait": 2, "erase": 1, "stop": 0.5}
CALL_WEIGHTS = {"ask": 5, "send": 1, "read": 3}
OPENING_WEIGHTS = {Step("default"): 1, Step("default", "nil"): 2, Step("parameter"): 4,
                   Step("method"): 4}
OPTION_CHANCES = {"releases": 0.7, "new_event": 0.4}
DEPLOYMENT = ("roll_out", "roll_back", "roll_out")
KEYS = ("a", "b", "c", "long")
NAMES = {"change": KEYS, "emit": KEYS, "reminder": "xy", "cancel_reminder": "xy",
         "task": ("change", "change", "emit", "reminder")}


def _pick(draw, weights):
    return draw.choices(list(weights), weights.values())[0]


def _step(draw):
    do = _pick(draw, STEP_WEIGHTS)
    has_amount = do in ("change", "emit", "tell", "due_reminder", "timer", "task")
    return Step(do, draw.choice(NAMES.get(do, [""])), draw.randrange(9) if has_amount else 0)


def _opening(draw):
    step = _pick(draw, OPENING_WEIGHTS)
    return step if step.do == "default" else step._replace(amount=draw.randint(1, 8))


def _script(draw, do):
    if do == "read":
        steps = [Step("wait")] * (draw.random() < 0.2)
    elif do in ("ask", "send", "cancel", *STORED, *DISRUPTIONS):
        steps = [_step(draw) for _ in range(draw.randrange(5))]
        if draw.random() < 0.6:
            steps.insert(0, _opening(draw))
    else:
        return ()
    if do not in ("cancel", "kill") and draw.random() < 0.3:
        steps.append(Step(draw.choice(("reject", *FAILURES))))
    return tuple(steps)


def _action(draw, options, do, stage):
    while not is_valid(options, action := Action(do, _script(draw, do)), stage):
        pass
    return action


def _burst(draw, options, stage):
    """Waits are rare in it, because a node sends ahead only the calls of a quick method."""
    script = []
    for _ in range(draw.randrange(4, 25)):
        call = _action(draw, options, _pick(draw, CALL_WEIGHTS), stage)
        script.append(Step(call.do, draw.choice(("", "with_id")) * (call.do == "ask")))
        for step in call.script:
            if step.do not in ("wait", *UNORDERED):
                script.append(step)
            elif step.do == "wait" and draw.random() < 0.5:
                script.append(Step("wait", draw.choice(("", "long", "long"))))
    return Action("burst", tuple(script))


def _with_burst(draw, history):
    actions = list(history.actions)
    place = draw.randint(0, len(actions))
    actions.insert(place, _burst(draw, history.options, history.stages()[place]))
    return history._replace(actions=tuple(actions))


def _options(draw):
    return possible({name for name in OPTIONS if draw.random() < OPTION_CHANCES.get(name, 0.5)})


def _disruptions(draw):
    order = list(DEPLOYMENT)
    for other in (one for one in DISRUPTIONS if one not in ROLLS):
        order.insert(draw.randint(0, len(order)), other)
    return order


def _action_weights(options, stage):
    if not (stage.rolled_back and "releases" in options):
        return ACTION_WEIGHTS
    return {**ACTION_WEIGHTS, "hold": 6, **({"enqueue": 0} if stage.holding else {})}


def _history(draw, options, disruptions):
    """Most actions come between the first rollout and the last."""
    actions, stage = [], Stage()
    for passed, ending in enumerate((*disruptions, None)):
        is_between = disruptions[:passed].count("roll_out") == 1
        for _ in range(draw.randrange(5 if is_between else 2)):
            do = _pick(draw, _action_weights(options, stage))
            actions.append(_action(draw, options, do, stage))
            stage = stage.after(actions[-1])
        if ending:
            actions.append(_action(draw, options, ending, stage))
            stage = stage.after(actions[-1])
    return History(options, tuple(actions))


def histories(seed):
    """They have the same disruptions, so that they can share a worker."""
    draw = random.Random(seed)
    types = [_options(draw) for _ in range(TYPES)]
    disruptions = _disruptions(draw)
    drawn = [_history(draw, types[number % TYPES], disruptions) for number in range(HISTORIES)]
    return [_with_burst(draw, one) if draw.random() < 0.25 else one for one in drawn]
