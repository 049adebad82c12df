"""What the test plays: type options, and a list of actions whose handlers run scripts."""

import itertools
from typing import NamedTuple

OPTIONS = ("events", "snapshots", "map", "view", "random", "on_activate", "on_deactivate", "limit",
           "coalesce", "define", "releases", "new_event")
NEEDS = {"snapshots": {"events"}, "new_event": {"events", "releases"}}
FAILURES = ("reject", "refuse", "throw")
ADDITIONS = ("parameter", "method")  # only the second release has them
OPENINGS = ("default", *ADDITIONS)  # such a step is the first, and says how the script is sent
STEPS = ("change", "emit", "tell", "reminder", "cancel_reminder", "due_reminder", "timer", "task",
         "wait", "erase", "stop", *FAILURES, *OPENINGS)
ROLLS = ("roll_out", "roll_back")
# They reach all histories that are played together.
DISRUPTIONS = ("move", "kill", "restart", *ROLLS)
ACTIONS = ("ask", "send", "read", "cancel", "repeat", "watch", "activate", "passivate", "release",
           "burst", "enqueue", "hold", *DISRUPTIONS)
CALLS = ("ask", "send", "read")  # in the script of a burst, such a step begins the next call
STORED = ("enqueue", "hold")
UNORDERED = ("task", "timer", "due_reminder")  # their effects have no fixed place in a burst


class Step(NamedTuple):
    """`name` is a key of the state, the name of a reminder, or the step that a task will do."""

    do: str
    name: str = ""
    amount: int = 0

    def __str__(self):
        return " ".join(str(part) for part in self if part)


class Action(NamedTuple):
    """A cancel or a disruption happens while its script waits."""

    do: str
    script: tuple = ()

    def has(self, *kinds):
        return any(step.do in kinds for step in self.script)

    def calls(self):
        """Splits a burst. Gives each call's first step, and the call as an action."""
        starts = [index for index, step in enumerate(self.script) if step.do in CALLS]
        return [(self.script[start], Action(self.script[start].do, self.script[start + 1:end]))
                for start, end in zip(starts, [*starts[1:], None])]

    def __str__(self):
        return f"{self.do:9} {', '.join(map(str, self.script))}".rstrip()


class Stage(NamedTuple):
    """How far the deployment of the second release is, at one point of a history."""

    release: int = 1
    rolled_back: bool = False
    holding: bool = False  # a stored tell waits for the second release

    def after(self, action):
        if action.do == "roll_out":
            return Stage(2)
        if action.do == "roll_back" and self.release == 2:
            return Stage(1, rolled_back=True)
        return self._replace(holding=True) if action.do == "hold" else self


class History(NamedTuple):
    options: frozenset
    actions: tuple

    def stages(self):
        """The stage before each action, and the one after the last."""
        return list(itertools.accumulate(self.actions, Stage.after, initial=Stage()))

    def completed(self):
        """Only a rollout shows what a rollback has kept, so a shortened history gets one."""
        ending = (Action("roll_out"),) * self.stages()[-1].rolled_back
        return self._replace(actions=self.actions + ending)

    def is_valid(self):
        return self.options == possible(self.options) and all(
            is_valid(self.options, *one) for one in zip(self.actions, self.stages()))

    @property
    def disruptions(self):
        return tuple(action.do for action in self.actions if action.do in DISRUPTIONS)

    @property
    def size(self):
        return len(self.options) + sum(1 + len(action.script) for action in self.actions)

    def pairs(self):
        used = {*self.options, "events" if "events" in self.options else "state"}
        for action in self.actions:
            used |= {action.do, *(step.do for step in action.script)}
        return set(itertools.combinations(sorted(used), 2))

    def __str__(self):
        return "\n".join([f"options: {' '.join(sorted(self.options))}",
                          *(f"  {action}" for action in self.actions)])


def possible(options):
    return frozenset(name for name in options if NEEDS.get(name, set()) <= options)


def all_pairs():
    impossible = {(name, "state") for name in ("emit", "events", *NEEDS)}
    names = sorted(("state", *OPTIONS, *STEPS, *ACTIONS))
    return set(itertools.combinations(names, 2)) - impossible


def _suits_stage(options, action, stage):
    if "releases" not in options:
        return action.do != "hold" and not action.has(*OPENINGS)
    if any(step.do in OPENINGS for step in action.script[1:]):
        return False
    if action.do == "hold":  # a later one waits behind the first, whatever it uses
        return (stage.rolled_back and (stage.holding or action.has(*ADDITIONS))
                and not action.has("wait", *UNORDERED))
    if action.has(*ADDITIONS) and stage.release == 1:
        return False
    if Step("default", "nil") in action.script and stage == Stage():
        return False  # no node has heard of the parameter yet
    if action.do == "roll_out" and stage.holding or action.do in ROLLS and "new_event" in options:
        return not action.has(*UNORDERED)
    return not (action.do == "enqueue" and stage.holding
                or action.do == "cancel" and action.has(*OPENINGS))


def is_valid(options, action, stage):
    """Whether a correct program could do this, and the result has only one right order."""
    kinds = [step.do for step in action.script]
    if action.do == "burst":
        return (set(kinds[:1]) <= set(CALLS) and not action.has(*UNORDERED)
                and all(is_valid(options, call, stage) for _, call in action.calls()))
    if not _suits_stage(options, action, stage):
        return False
    if set(kinds[:-1]) & set(FAILURES) or (action.do == "read" and {*kinds} - {"wait", *FAILURES}):
        return False
    interrupted = action.do in ("cancel", "kill")
    if kinds.count("wait") > 1 or kinds.count("timer") + kinds.count("due_reminder") > 1:
        return False
    if "wait" not in kinds and (action.do == "cancel" or (kinds and action.do in DISRUPTIONS)):
        return False
    if action.do == "restart" and action.has("timer"):
        return False  # timers end with the last node
    # Only its wait shows that a stored tell has arrived, and one that fails is delivered again.
    may_fail = action.has(*FAILURES) or {"erase", "emit"} <= set(kinds)
    if action.do == "enqueue" and "wait" not in kinds or action.do in STORED and may_fail:
        return False
    if "events" not in options:
        return all("emit" not in step for step in action.script)
    return "change" not in kinds or interrupted or action.has(*FAILURES)
