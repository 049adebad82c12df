"""Sources that are erased, purged and written again before their receivers have had an event."""

import itertools
import random

import pytest
import shardbus
from archives import add_and_remove, archive, await_row, kept, operate
from rooms import TIMEOUT, post, serving


class Source:
    """Remembers what its receiver is owed. Only a purge during a pause takes events back."""

    def __init__(self, node, type_name, name):
        self.node, self.type_name, self.name = node, type_name, name
        self.numbers = itertools.count()
        self.steps, self.owed, self.has_purged_events = [], [], False

    def take(self, step, paused=False):
        room = self.node.client.entity(self.type_name, self.name)
        self.steps.append(step)
        if step == "erase":
            room.ask("close", None, TIMEOUT)
        elif step == "purge":
            self.node.admin("purge", {"type": self.type_name, "id": self.name})
            self.has_purged_events |= any(was_paused for _, was_paused in self.owed)
            self.owed = [one for one in self.owed if not one[1]]
        elif step > 0:
            texts = [f"e{next(self.numbers)}" for _ in range(step)]
            post(room, *texts)
            self.owed += [(text, paused) for text in texts]


@pytest.mark.parametrize("type_name", ["room", "brief"])
@pytest.mark.parametrize("after", ["now", "oldest"])
def test_no_loss_is_invented_and_none_is_hidden(tmp_path, after, type_name):
    def play(steps, paused=False):
        for source in sources:
            source.take(chooser.choice(steps), paused)

    def settle():
        operate(node, "wait", "late", type_name)
        await_row(node, "late", state="running", sources=0)

    chooser = random.Random(1)
    with serving(f"sqlite:{tmp_path}/db") as node:
        sources = [Source(node, type_name, str(number)) for number in range(100)]
        for _ in range(2):
            play([0, 1, 2, 2, "erase"])
        earlier = {source: {text for text, _ in source.owed} for source in sources}
        with shardbus.Worker(node.address, [archive("late", type_name, after=after,
                                                    on_notice="note")]):
            settle()
            for steps in ([0, "erase", "purge"], [0, 0, 1, 2, "erase", "erase", "purge"]):
                play(steps)
                settle()
            operate(node, "pause", "late", type_name)
            for _ in range(3):
                play([0, 1, 2, "erase", "purge"], paused=True)
            operate(node, "resume", "late", type_name)
            settle()
            for source in sources:
                found = kept(node, "late", source.name)
                story = (source.steps, found)
                assert not any(text.startswith("(expired") for text in found), story
                assert not source.has_purged_events or "(erased" in str(found), story
                assert after == "oldest" or not earlier[source] & set(found), story
                assert [text for text in found if text[0] == "e" and text not in earlier[source]
                        ] == [text for text, _ in source.owed if text not in earlier[source]], story


def test_what_was_written_and_erased_while_a_subscription_was_removed_has_a_notice(tmp_path):
    late = archive("late", "brief", after="now", on_notice="note")
    with serving(f"sqlite:{tmp_path}/db") as node:
        missed, earlier = (node.client.entity("brief", name) for name in ("missed", "earlier"))
        post(earlier, 1)
        earlier.ask("close", None, TIMEOUT)
        add_and_remove(node, late)
        post(missed, 1, 2, 3)
        missed.ask("close", None, TIMEOUT)
        with shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", "brief")
            assert kept(node, "late", "missed") == ["(erased 4)"]
            assert kept(node, "late", "earlier") == []
