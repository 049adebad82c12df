"""Plays one history on a real entity and on the oracle."""

import contextlib
import time
from typing import NamedTuple

from .audit import Audit, as_shown_in, expect
from .encoding import gate_name, message, value_of
from .history import ADDITIONS, DISRUPTIONS, ROLLS, Action, Step
from .oracle import ERRORS, Oracle, Outcome, write_step

INTERRUPTIONS = {"cancel": "Cancelled", "kill": "UnknownOutcome"}
QUICK_CALLS = 24  # of each method before a burst, so that the node sends the burst ahead
LONG_WAIT = 0.3  # seconds; after 0.2, the node recalls the calls behind a method that was quick


class Task(NamedTuple):
    gate: str
    step: Step
    undone: bool  # the turn that started it
    erasures: int  # before that turn


class Call(NamedTuple):
    name: str  # also its operation id
    method: str
    action: Action
    outcome: Outcome


class Playback:
    """Stops at the first difference, which is then in `failure`."""

    def __init__(self, deployment, history, entity_id):
        self._deployment, self.history, self._id = deployment, history, entity_id
        self.type = deployment.types[history.options]
        self._entity = deployment.client.entity(self.type, entity_id)
        self.oracle = Oracle(history.options)
        self._audit = Audit(deployment, (self.type, entity_id), self.oracle)
        self._tasks, self._silent, self._last, self._barriers = [], [], None, []
        self._held = []  # the gate and script of each stored tell that waits for the rollout
        self.failure, self.played = None, 0

    def run(self):
        deployment = self._deployment
        barriers = (deployment.before, deployment.during, deployment.after)
        try:
            for action in (*self.history.completed().actions, Action("end")):
                self._barriers = list(barriers) if action.do in DISRUPTIONS else []
                if action.do == "roll_out":  # also after a failure, or they would hold up others
                    for gate, _ in self._held:
                        deployment.runner.call("open", name=gate)
                if not self.failure:
                    self.played += 1
                    self._try(action, f"{self._id}.{self.played}")
                while self._barriers:
                    self._meet()
        except Exception as error:  # a disruption has failed, so no history can go on
            self.failure = self.failure or error
            for barrier in barriers:
                barrier.abort()
        self._audit.close()

    def _meet(self):
        self._barriers.pop(0).wait()

    def _try(self, action, name):
        try:
            if not self.oracle.is_stranded or action.do == "hold":
                getattr(self, f"_{action.do}")(action, name)
            elif action.do in DISRUPTIONS:
                getattr(self, f"_{action.do}")(Action(action.do), name)
            self._audit.check_store()
        except Exception as error:
            self.failure = error
            with contextlib.suppress(OSError):  # a waiting handler would hold up other histories
                for index in range(len(action.script)):
                    self._deployment.runner.start("open", name=gate_name(name, index))

    def _message(self, method, script, name):
        return message(self.history.options, method, script, self._id, name)

    def _start(self, method, script=(), name=None, with_id=True):
        return self._entity.ask_future(*self._message(method, script, name),
                                       3 * self._deployment.patience,
                                       name if with_id and method != "read" else None)

    def _store(self, script, name):
        for _ in range(2):  # the repeat must have no effect
            self._entity.enqueue(*self._message("run", script, name), self._deployment.patience,
                                 name)

    def _await(self, event, gate):
        self._deployment.runner.take_event(self._deployment.patience, event=event, name=gate)

    def _ask(self, action, name, method="run"):
        erasures = self.oracle.stored.erasures
        outcome = self.oracle.write(action.script, INTERRUPTIONS.get(action.do))
        steps = {gate_name(name, index): step for index, step in enumerate(outcome.reached)}
        if action.do == "send":
            self._entity.tell(*self._message(method, action.script, name))
            answer = self._start("read")
        elif action.do == "enqueue":
            self._store(action.script, name)
            answer = None
        else:
            self._last = Call(name, method, action, outcome)
            answer = self._start(method, action.script, name)
        ticks = action.has("timer", "due_reminder")
        queued = [read for gate, step in steps.items() if step.do == "wait"
                  for read in self._while_waiting(action, gate, answer)]
        if action.do == "send":
            queued.append(answer)
        elif answer and outcome.answer != INTERRUPTIONS["cancel"]:
            self._audit.check_answer(answer, outcome.answer, not ticks)
        for read in queued:
            self._check_queued(read, action, outcome)
        if ticks:
            self._audit.check_store(after_tick=True)
        self._tasks += [Task(gate, step, isinstance(outcome.answer, str), erasures)
                        for gate, step in steps.items() if step.do == "task"]

    _send = _enqueue = _ask

    def _check_queued(self, read, action, outcome):
        """A tick may run before or after the read. During a roll, either release may answer it."""
        seen, ticks = value_of(read.result()), action.has("timer", "due_reminder")
        before, after = outcome.answer, self.oracle.value
        if action.do in ROLLS and "releases" in self.history.options:
            after = as_shown_in(seen, self.oracle.whole)
            before = outcome.whole and as_shown_in(seen, outcome.whole)
        self._audit.check_answer(read, seen if ticks and seen == before else after, not ticks)

    def _hold(self, action, name):
        """Its last step is a wait, which shows that it has arrived."""
        script = (*action.script, Step("wait"))
        self._held.append((gate_name(name, len(action.script)), script))
        self._store(script, name)
        self._audit.check_waiting()

    def _cancel(self, action, name):
        self._ask(action, name, "cancellable")

    def _while_waiting(self, action, gate, answer):
        """Returns the reads that it has queued behind the handler."""
        self._await("waiting", gate)
        for task in [task for task in self._tasks if task.undone]:
            self._finish(task)
        if action.do in DISRUPTIONS:
            self._meet()
        if action.do == "kill":
            return []
        if action.do == "restart":  # the only broker takes no calls until it is back
            self._deployment.runner.call("open", name=gate)
            self._meet()
            return [self._start("read")]
        # Held tells would race with the reads, and a stranded entity would keep them waiting.
        unreadable = (action.do == "roll_out" and self._held
                      or action.do == "roll_back" and self.oracle.stored.has_new_event)
        reads = [self._start("read") for _ in range(0 if unreadable else 2)]
        if action.do == "cancel":
            answer.cancel()
            self._await("signalled", gate)
        else:
            self._deployment.runner.call("open", name=gate)
        return reads

    def _read(self, action, name):
        answer, queued = self._start("read", action.script, name), []
        if action.has("wait"):
            queued = self._while_waiting(action, gate_name(name, 0), answer)
        self._audit.check_answer(answer, self.oracle.read(action.script).answer)
        for read in queued:
            self._audit.check_answer(read, self.oracle.value)

    def _burst(self, action, name):
        write = (Step("ask"), write_step(self.history.options, "quick", 1))
        # They are part of the same flight, since a node soon forgets that a method was quick.
        quick = (Step("read"),) * QUICK_CALLS + write * QUICK_CALLS
        # The last read shows that the tells before it have been handled.
        self._together(Action("burst", (*quick, *action.script, Step("read"))), name)

    def _together(self, burst, name):
        """All calls are in flight at once, and must end as if each had waited for the last."""
        answers, gates, runner = [], {}, self._deployment.runner
        for number, (first, call) in enumerate(burst.calls()):
            own = f"{name}.call{number}"
            outcome = (self.oracle.read if call.do == "read" else self.oracle.write)(call.script)
            gates |= {gate_name(own, index): step for index, step in enumerate(outcome.reached)
                      if step.do == "wait"}
            if call.do == "send":
                self._entity.tell(*self._message("run", call.script, own))
                continue
            method, with_id = "read" if call.do == "read" else "run", first.name == "with_id"
            answers.append((self._start(method, call.script, own, with_id), outcome.answer))
            if with_id:
                self._last = Call(own, method, call, outcome)
        try:
            for gate, step in list(gates.items()):
                self._await("waiting", gate)
                time.sleep(LONG_WAIT * (step.name == "long"))
                runner.call("open", name=gate)
                del gates[gate]
        finally:
            for gate in gates:  # a waiting handler would hold up other histories
                runner.start("open", name=gate)
        for answer, expected in answers:
            self._audit.check_answer(answer, expected, is_current=False)

    def _repeat(self, *_):
        if self._last is None:
            return
        name, method, action, outcome = self._last
        if outcome.answer == ERRORS["refuse"] and action.has("task", "wait"):
            return  # a refusal is not stored, so it would run again with gates that are used up
        if action.has(*ADDITIONS) and self.oracle.stage.rolled_back:
            return  # it may wait for the rollout
        if outcome.answer not in INTERRUPTIONS.values():
            answer = self._start(method, action.script, name)
            self._audit.check_answer(answer, outcome.answer, is_current=False)
        elif not action.has("task", "change" if "events" in self.history.options else ""):
            self._ask(Action("ask", action.script), name, method)

    def _watch(self, *_):
        self._audit.watch()

    def _activate(self, *_):
        # C++ cannot have one hook without the other, and any hook saves a new state.
        if self.history.options & {"on_activate", "on_deactivate"} != {"on_deactivate"}:
            self._entity.activate(self._deployment.patience)
            self.oracle.activate()

    def _passivate(self, *_):
        self._entity.passivate(self._deployment.patience)

    def _move(self, action, name):
        self._meet()
        may_wait = "limit" not in self.history.options or self._deployment.claim(self.type, name)
        if action.script and may_wait:
            self._ask(action, name)

    _restart = _move

    def _roll(self, action, name):
        self._move(action, name)
        while self._barriers:
            self._meet()
        self.oracle.stage = self.oracle.stage.after(action)

    _roll_back = _roll

    def _roll_out(self, action, name):
        self._roll(action, name)
        held, self._held = self._held, []
        for gate, script in held:
            self._await("waiting", gate)
            self.oracle.write(script)
        if held:
            self._read(Action("read"), name)

    def _kill(self, action, name):
        self._move(action, name)
        self._tasks.clear()

    def _finish(self, task):
        self._tasks.remove(task)
        self._deployment.runner.call("open", name=task.gate)
        self._await("task_ended", task.gate)
        if task.undone:
            self._silent.append(task.gate)

    def _release(self, *_):
        """What the task of a committed turn does is refused, or stored before a read shows it."""
        for task in list(self._tasks):
            self._finish(task)
            if task.undone or task.erasures != self.oracle.stored.erasures:
                continue
            self._audit.optional_reminders.add(task.gate)
            seen = value_of(self._start("read").result())
            if seen != self.oracle.value and task.step.name != "reminder":
                self.oracle.write((write_step(self.history.options, "task", task.step.amount),))
            expect("answer", seen, self.oracle.value)
            self._audit.check_store()

    def _end(self, _, name):
        """A last write would store whatever the object still has of an undone turn."""
        self._release()
        self._audit.check_listings("view" in self.history.options)
        self._ask(Action("ask", (write_step(self.history.options, "end", 1), Step("tell"))), name)
        self._audit.check_revision(self._start("read").result())
        self._passivate()
        self._read(Action("read"), name)
        self._audit.check_listings("view" in self.history.options)
        self._audit.check_tells(self._silent)
        self._audit.check_watched_order()
