"""Compares what can be seen of one entity with its oracle."""

import threading

import shardbus
from waiting import wait_until

from .encoding import RECEIVER, stored_value, value_of


class Mismatch(AssertionError):
    """`subject` says what differs, so that shrinking can stay with one fault."""

    def __init__(self, subject, found, expected):
        super().__init__(f"{subject}: found {found}, expected {expected}")
        self.subject = subject


def expect(subject, found, expected):
    if found != expected:
        raise Mismatch(subject, found, expected)


def as_shown_in(seen, whole):
    """For a reply that either release may have given."""
    return whole.hidden() if getattr(seen, "extra", None) is None else whole


class Audit:
    """It reads the store, and sends the entity nothing unless it is told to watch."""

    def __init__(self, deployment, entity, oracle):
        self._deployment, self._oracle = deployment, oracle
        self._type, self._id = entity
        self._watch, self._watched, self._watched_from = None, [], 0
        self._tokens = {}
        self.optional_reminders = set()

    def _eventually(self, subject, find, expected):
        try:
            wait_until(lambda: find() == expected, patience=self._deployment.patience)
        except AssertionError:
            expect(subject, find(), expected)

    def _row(self):
        return self._deployment.row(self._type, self._id)

    def check_answer(self, future, expected, is_current=True):
        try:
            reply = future.result()
        except shardbus.ShardbusError as error:
            if type(error).__name__ != expected:
                raise Mismatch("answer", repr(error), expected) from None
            return
        expect("answer", value_of(reply), expected)
        stored = self._oracle.stored
        if is_current and stored.value:
            first = self._tokens.setdefault(stored.erasures, reply["token"])
            expect("token", reply["token"], first)

    def check_store(self, after_tick=False):
        stored = self._oracle.stored
        if after_tick:
            self._eventually("stored state", lambda: stored_value(self._row()), stored.value)
        row = self._row()
        expect("stored state", stored_value(row), stored.value)
        names = {reminder["name"].decode() for reminder in row["reminders"]}
        expect("reminders", names - self.optional_reminders, stored.reminders)
        if self._watch and not self._oracle.is_stranded:  # then its read waits for the rollout
            self._eventually("watched value", self._stale_watch, None)

    def _stale_watch(self):
        last = self._watched[-1] if self._watched else "nothing"
        whole = self._oracle.whole
        return None if last == as_shown_in(last, whole) else f"{last} instead of {whole}"

    def check_waiting(self):
        self._eventually("waiting", lambda: bool(self._deployment.waiting(self._type)), True)

    def check_revision(self, reply):
        if self._oracle.stored.value:
            expect("revision", reply["revision"], self._row()["revision"])

    def check_listings(self, has_view):
        value = self._oracle.stored.value
        expect("listed", self._id in self._deployment.ids(self._type), bool(value))
        if has_view:
            expect("view", self._deployment.views(self._type).get(self._id),
                   value and {"total": value.total, "count": len(value.items)})

    def check_tells(self, silent):
        self._eventually("outbox", lambda: self._row()["outbox"], [])
        for receiver, told in {self._id: self._oracle.stored.told, **dict.fromkeys(silent)}.items():
            expect("delivered tells", stored_value(self._deployment.row(RECEIVER, receiver)), told)

    def watch(self):
        if not self._watch:
            self._watched_from = len(self._oracle.shown) - 1
            self._watch = self._deployment.client.entity(self._type, self._id).watch("read", [])
            threading.Thread(target=self._follow, daemon=True).start()

    def _follow(self):
        try:
            for reply in self._watch:
                self._watched.append(value_of(reply))
        except shardbus.ShardbusError as error:
            self._watched.append(error)

    def check_watched_order(self):
        remaining = self._oracle.shown[self._watched_from:]
        for value in self._watched:
            allowed = [as_shown_in(value, whole) for whole in remaining]
            if value not in allowed:
                raise Mismatch("watched value", value, f"one of {allowed}")
            del remaining[:allowed.index(value)]

    def close(self):
        if self._watch:
            self._watch.close()
