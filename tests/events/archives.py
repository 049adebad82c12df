"""Subscribers of the rooms, and the operator's view of them."""

import os
import time

import shardbus
from rooms import TIMEOUT
from waiting import wait_until

broken = set()  # the texts on which every archive fails


class Archived:
    state: list[str]

    def __init__(self, ctx):
        self.ctx, self.state = ctx, []

    def keep(self, item):
        text = item.event["text"].strip()
        if f"reject {text}" in broken:
            raise shardbus.Rejected("not_yet")
        if text == "fatal":
            os._exit(9)
        if text == "slow":
            time.sleep(0.03)
        self.state.append(text)
        if text in broken:
            raise ValueError(f"cannot keep {text}")

    def note(self, notice: shardbus.SubscriptionNotice):
        if notice.kind in broken:
            raise ValueError(f"cannot note {notice.kind}")
        self.state.append(f"({notice.kind} {notice.revision})")

    @shardbus.read_only
    def texts(self):
        return self.state


def archive(name, source, **options):
    @shardbus.define(name, shards=4)
    class Archive(Archived):
        @shardbus.subscribes(source, **options)
        def record(self, item):
            self.keep(item)

    return Archive


def kept(node, name, entity):
    return node.client.entity(name, entity).ask("texts", None, TIMEOUT)


def await_kept(node, name, entity, texts):
    def enough():
        try:
            found = kept(node, name, entity)
        except shardbus.ShardbusError as error:
            assert error.retry != "no", error
            return None
        return found if len(found) >= len(texts) else None

    assert wait_until(enough, f"{name}/{entity} has {texts}", TIMEOUT) == list(map(str, texts))


def await_row(node, name, **wanted):
    def row():
        return next((one for one in node.ctl_json("subscriptions")["subscriptions"]
                     if one["receiver"] == name and wanted.items() <= one.items()), None)

    return wait_until(row, f"the subscription of {name} has {wanted}", TIMEOUT)


def operate(node, *words):
    return node.ctl_json("subscriptions", *map(str, words))


def add_and_remove(node, subscriber):
    with shardbus.Worker(node.address, [subscriber]):
        operate(node, "wait", "late", "brief")
    remove(node)


def remove(node, source="brief"):
    words = ("subscriptions", "remove", "late", source, "--yes")
    wait_until(lambda: node.ctl(*words).returncode == 0, "it is removed", TIMEOUT)
