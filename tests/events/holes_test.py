"""Revisions without an event: each is reported to a subscriber, and under its true name."""

import random

import pytest
import shardbus
from archives import archive, await_row, kept, operate, remove
from rooms import TIMEOUT, post, revisions, serving
from waiting import wait_until


class Source:
    """The text of each event is its revision."""

    def __init__(self, node, type_name, name):
        self.node, self.type_name, self.name = node, type_name, name
        self.revision, self.erases, self.steps = 0, set(), []
        self.start = 0  # its revision when the subscription began

    def take(self, step):
        room = self.node.client.entity(self.type_name, self.name)
        self.steps.append(step)
        if step not in ("erase", "purge"):
            post(room, *range(self.revision + 1, self.revision + step + 1))
            self.revision += step
        elif self.revision > 0 and self.revision not in self.erases:
            if step == "erase":
                room.ask("close", None, TIMEOUT)
            else:
                self.node.admin("purge", {"type": self.type_name, "id": self.name})
            self.revision += 1
            self.erases.add(self.revision)

    def check(self, found):
        """Only what was erased before the subscription began may be left out without a notice."""
        story = (self.steps, found)
        starts = {0, *(one for one in self.erases if one <= self.start)}
        for item in found:
            kind, _, number = item.strip("()").rpartition(" ")
            revision = int(number)
            assert kind != "erased" or revision in self.erases, story
            assert kind != "expired" or self.type_name == "brief", story
            assert kind or revision - 1 in starts, story
            assert kind == "replayed" or revision > min(starts), story
            starts = {revision}
        assert self.revision in starts, story


@pytest.mark.parametrize(("seed", "count", "database"), [
    (1, 200, "sqlite"),
    pytest.param(2, 200, "sqlite", marks=pytest.mark.full),
    pytest.param(3, 200, "postgresql", marks=pytest.mark.full),
    pytest.param(4, 2000, "sqlite", marks=pytest.mark.full),
    pytest.param(5, 2000, "postgresql", marks=pytest.mark.full),
])
@pytest.mark.parametrize("type_name", ["room", "brief"])
def test_a_subscriber_of_all_events_misses_none_silently(new_store, type_name, seed, count,
                                                         database):
    """Another subscriber is behind, so erased events stay for it, in whole or in part."""

    def play(rounds):
        for source in sources:
            source.steps.append("|")
            for _ in range(chooser.randrange(rounds + 1)):
                source.take(chooser.choice([1, 1, 2, 3, "erase", "erase", "erase", "purge"]))

    def check():
        operate(node, "wait", "late", type_name)
        for source in sources:
            source.check(kept(node, "late", source.name))

    chooser = random.Random(seed)
    late = archive("late", type_name, on_notice="note")
    with serving(new_store(database)) as node:
        sources = [Source(node, type_name, str(number)) for number in range(count)]
        with shardbus.Worker(node.address, [archive("other", type_name)]):
            play(2)
            operate(node, "wait", "other", type_name)
            await_row(node, "other", sources=0)
        play(3)
        for source in sources:
            source.start = source.revision
        with shardbus.Worker(node.address, [late]):
            check()
        play(2)
        remove(node, type_name)
        play(2)
        with shardbus.Worker(node.address, [late]):
            check()
            operate(node, "replay", "late", type_name, "--yes")
            check()


@pytest.mark.parametrize("on_notice", ["note", None])
def test_the_rest_of_an_erased_history_is_not_taken_for_the_whole(on_notice):
    with serving("memory") as node:
        brief = node.client.entity("brief", "a")
        with shardbus.Worker(node.address, [archive("other", "brief")]):
            post(brief, 1, 2, 3)
            operate(node, "wait", "other", "brief")
            await_row(node, "other", sources=0)
        post(brief, 4)
        brief.ask("close", None, TIMEOUT)
        post(brief, 6)
        with shardbus.Worker(node.address, [archive("late", "brief", on_notice=on_notice)]):
            operate(node, "wait", "late", "brief")
            first = ["(erased 5)", "6"] if on_notice else ["6"]
            assert kept(node, "late", "a") == first
            operate(node, "replay", "late", "brief", "--yes")
            operate(node, "wait", "late", "brief")
            notices = ["(replayed 0)"] if on_notice else []
            assert kept(node, "late", "a") == first + notices + first


@pytest.mark.parametrize("on_notice", ["note", None])
def test_an_erase_is_no_loss_although_its_last_event_stays_for_another_subscriber(on_notice):
    late = archive("late", "room", on_notice=on_notice)
    with serving("memory") as node:
        room = node.client.entity("room", "a")
        with shardbus.Worker(node.address, [archive("other", "room")]):
            with shardbus.Worker(node.address, [late]):
                post(room, 1, 2)
                operate(node, "wait", "late", "room")
                await_row(node, "late", sources=0)
            remove(node, "room")
            post(room, 3, 4)
            operate(node, "wait", "other", "room")
            await_row(node, "other", sources=0)
        room.ask("close", None, TIMEOUT)
        post(room, 6)
        with shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", "room")
            notices = ["(erased 5)"] if on_notice else []
            assert kept(node, "late", "a") == ["1", "2", *notices, "6"]


@pytest.mark.parametrize("is_removed_first", [True, False])
def test_an_erase_has_a_notice_although_the_subscription_was_removed(is_removed_first):
    late = archive("late", "brief", on_notice="note")
    with serving("memory") as node:
        missed, earlier = (node.client.entity("brief", name) for name in ("missed", "earlier"))
        post(earlier, 1)
        earlier.ask("close", None, TIMEOUT)
        with shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", "brief")
        post(missed, 1, 2, 3)
        if not is_removed_first:
            missed.ask("close", None, TIMEOUT)
        remove(node)
        wait_until(lambda: revisions(missed, after="oldest")[:1] != [1], "its mark is removed")
        if is_removed_first:
            missed.ask("close", None, TIMEOUT)
        with shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", "brief")
            assert kept(node, "late", "missed") == ["(erased 4)"]
            assert kept(node, "late", "earlier") == []


@pytest.mark.parametrize(("type_name", "erases_again"), [("brief", False), ("room", True)])
def test_an_erase_before_the_first_delivery_does_not_turn_into_a_loss(type_name, erases_again):
    late = archive("late", type_name)
    with serving("memory") as node:
        source = node.client.entity(type_name, "a")
        post(source, 1)
        source.ask("close", None, TIMEOUT)
        with shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", type_name)
            await_row(node, "late", sources=0)
        post(source, 3, 4)
        if erases_again:
            source.ask("close", None, TIMEOUT)
        with shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", type_name)
            assert kept(node, "late", "a") == ["3", "4"]
