"""The model: what one entity must answer, store and send. It knows nothing of shardbus."""

import copy
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from .history import ADDITIONS, Stage, Step

ERRORS = {"reject": "Rejected", "refuse": "InvalidArgument", "throw": "HandlerFailed"}


class Value(NamedTuple):
    """The total depends on the order of the changes, and on every one of them."""

    total: int = 0
    items: frozenset = frozenset()
    extra: int | None = 0  # the field of the second release; None in a reply of the first

    def changed(self, key, amount):
        items = {**dict(self.items), key: amount}
        return Value((self.total * 31 + amount) % 1_000_003,
                     frozenset(item for item in items.items() if item[1]), self.extra)

    def marked(self, amount):
        return self._replace(extra=(self.extra * 7 + amount) % 1_000_003 + 1)

    def applied(self, key, amount):
        """`extra` begins at an addition, since the first release may have dropped older events."""
        changed = self.changed(key, amount)
        return changed.marked(amount) if self.extra or key == "added" else changed

    def hidden(self):
        return self._replace(extra=None)


@dataclass
class Stored:
    value: Value | None = None
    reminders: set = field(default_factory=set)
    told: Value | None = None  # the value of the entity that receives the tells
    hook_tells: int = 0  # these go to one receiver for the whole type
    erasures: int = 0
    has_new_event: bool = False


class Outcome(NamedTuple):
    answer: Value | str  # the reply, or the name of an error
    reached: tuple  # the steps that were performed
    whole: Value | None = None  # the reply of a write, with what the first release does not show


def write_step(options, key, amount):
    return Step("emit" if "events" in options else "change", key, amount)


def hook_script(options):
    """What the activation hook does to a new entity."""
    return write_step(options, "born", 1), Step("tell", "hook", 1), Step("reminder", "hook")


def tick_script(options, step):
    return (write_step(options, "tick", step.amount),)


class Oracle:
    """A handler works on a copy of what is stored, which replaces it only if the handler ends."""

    def __init__(self, options):
        self._options = options
        self._hook = hook_script(options) if "on_activate" in options else ()
        self.stored, self.stage = Stored(), Stage()
        self.shown = [self.whole]  # all that a watcher may see, in order

    @property
    def whole(self):
        new = Value().changed(*self._hook[0][1:]) if self._hook else Value()
        return self.stored.value or new

    @property
    def value(self):
        return self._as_replied(self.whole)

    @property
    def is_stranded(self):
        """Whether the running release may be unable to load the entity."""
        return self.stage.rolled_back and self.stored.has_new_event

    def _as_replied(self, value):
        return value if "releases" in self._options and self.stage.release == 2 else value.hidden()

    def read(self, script):
        return Outcome(next((ERRORS[s.do] for s in script if s.do in ERRORS), self.value), script)

    def activate(self):
        if self._hook:
            self.write(())

    def write(self, script, interruption=None):
        """`interruption` is the error with which the handler ends if it waits."""
        turn, done = copy.deepcopy(self.stored), set()
        if turn.value is None:
            turn.value = None if "events" in self._options else Value()
            for step in self._hook:
                self._perform(turn, step)
        for count, step in enumerate(script, 1):
            error = {**ERRORS, "wait": interruption,
                     "emit": "erase" in done and ERRORS["throw"]}.get(step.do)
            if error:
                return Outcome(error, script[:count])
            self._perform(turn, step)
            done.add(step.do)
        answer = turn.value or Value()
        erased = replace(turn, value=None, reminders=set(), erasures=turn.erasures + 1,
                         has_new_event=False)
        self.stored = erased if "erase" in done else turn
        self.shown.append(self.whole)
        for step in script if "erase" not in done else ():
            if step.do == "due_reminder" or (step.do == "timer" and "stop" not in done):
                self.write(tick_script(self._options, step))
        return Outcome(self._as_replied(answer), script, answer)

    def _add(self, turn, amount):
        value = turn.value or Value()
        turn.has_new_event = "new_event" in self._options
        by_old_event = "events" in self._options and not turn.has_new_event
        turn.value = value.applied("added", amount) if by_old_event else value.marked(amount)

    def _perform(self, turn, step):
        if step.do == "change":
            turn.value = (turn.value or Value()).changed(step.name, step.amount)
        elif step.do == "emit":
            turn.value = (turn.value or Value()).applied(step.name, step.amount)
        elif step.do in ADDITIONS:
            self._add(turn, step.amount)
        elif step[:2] == ("tell", "hook"):
            turn.hook_tells += 1
        elif step.do == "tell":
            turn.told = (turn.told or Value()).changed("told", step.amount)
        elif step.do == "reminder":
            turn.reminders.add(step.name)
        elif step.do == "cancel_reminder":
            turn.reminders.discard(step.name)
