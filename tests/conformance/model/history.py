"""What the test plays: type options, and a list of actions whose handlers run scripts."""

import itertools
from typing import NamedTuple

OPTIONS = ("events", "snapshots", "map", "view", "random", "on_activate", "on_deactivate", "limit",
           "coalesce")
FAILURES = ("reject", "refuse", "throw")
STEPS = ("change", "emit", "tell", "reminder", "cancel_reminder", "due_reminder", "timer", "task",
         "wait", "erase", "stop", *FAILURES)
DISRUPTIONS = ("move", "kill", "restart")  # they reach all histories that are played together
ACTIONS = ("ask", "send", "read", "cancel", "repeat", "watch", "activate", "passivate", "release",
           "burst", "enqueue", *DISRUPTIONS)
CALLS = ("ask", "send", "read")  # in the script of a burst, such a step begins the next call
UNORDERED = ("task", "timer", "due_reminder")  # their effects have no fixed place in a burst


class Step(NamedTuple):
    """`name` is a key of the state, the name of a reminder, or the step that a task will do."""

    do: str
    name: str = ""
    amount: int = 0

    def __str__(self):
        return " ".join(str(part) for part in self if part)


class Action(NamedTuple):
    """A cancel, move, kill or restart happens while its script waits."""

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


class History(NamedTuple):
    options: frozenset
    actions: tuple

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


def all_pairs():
    impossible = {(name, "state") for name in ("emit", "events", "snapshots")}
    names = sorted(("state", *OPTIONS, *STEPS, *ACTIONS))
    return set(itertools.combinations(names, 2)) - impossible


def is_valid(options, action):
    """Whether a correct program could do this, and the result has only one right order."""
    kinds = [step.do for step in action.script]
    if action.do == "burst":
        return (set(kinds[:1]) <= set(CALLS) and not action.has(*UNORDERED)
                and all(is_valid(options, call) for _, call in action.calls()))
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
    if action.do == "enqueue" and ("wait" not in kinds or may_fail):
        return False
    if "events" not in options:
        return all("emit" not in step for step in action.script)
    return "change" not in kinds or interrupted or action.has(*FAILURES)
