"""A program for 0.2.0, which printed released_data.json with the package of commit 0637e4f0."""

import enum
import json
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from typing import Optional, Union

import msgpack
import shardbus
from stored_entity import assigning, emitted, record, saved

Stage = enum.Enum("Stage", {"PAID": "paid"})
Card, Cash = record("Card", last4=str), record("Cash", amount=int)


@dataclass
class Order:
    stage: Stage
    seats: set[int]
    pair: tuple[int, str]
    payments: dict[int, Union[Card, Cash]]
    ratio: float
    previous: Optional["Order"] = None


class ByHand(assigning()):
    def load(self, state):
        self.state = {"seats": set(state["seats"]), "card": Card(**state["card"])}


Loose = record("Loose", count=int, price=Decimal, at=datetime)  # 0.2.0 ignored these annotations
ORDER = Order(Stage.PAID, {9, 10}, (7, "x"), {1: Card("4242"), 2: Cash(5)}, 2)
STATES = {
    "plain": (assigning(), {1: [b"\xff", None, 2.5, 2**64 - 1, msgpack.Timestamp(1, 1)]}),
    "annotated": (assigning(Order), ORDER),
    "loose": (assigning(Loose), Loose("many", 1250, 1.5)),
    "by hand": (ByHand, {"seats": {9, 10}, "card": Card("4242")})}
EVENTS = {
    "plain event": (assigning(), {"add": 1}),
    "named event": (assigning(Union[Cash, Order]), ORDER)}

if __name__ == "__main__":
    assert not hasattr(shardbus, "variant"), "put the package of 0.2.0 on PYTHONPATH"
    written = {name: saved(cls, state=state) for name, (cls, state) in STATES.items()}
    written.update({name: emitted(cls, event)[0] for name, (cls, event) in EVENTS.items()})
    written["message"] = shardbus.convert.pack(ORDER)
    print(json.dumps({name: data.hex(" ", -32).split() for name, data in written.items()},
                     indent=2))
