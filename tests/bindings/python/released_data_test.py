"""What 0.2.0 stored still loads, and its programs can still write."""

import dataclasses
import json
import pathlib

import pytest
from msgpack import unpackb
from released_data import EVENTS, ORDER, STATES, Order
from shardbus.values import packing
from stored_entity import declaring, emitted, loaded, recovered, replayed, saved

FIXTURE = json.loads(pathlib.Path(__file__).with_name("released_data.json").read_text())
WRITTEN = {name: bytes.fromhex("".join(lines)) for name, lines in FIXTURE.items()}


@pytest.mark.parametrize("name", STATES)
def test_a_state(name):
    cls, state = STATES[name]
    assert loaded(cls, WRITTEN[name]).state == recovered(cls, state=state).state == state


@pytest.mark.parametrize("name", EVENTS)
def test_an_event(name):
    cls, event = EVENTS[name]
    assert replayed(cls, [WRITTEN[name]]).state == replayed(cls, emitted(cls, event)).state == event


def test_an_older_worker_can_read_a_union_that_it_could_write():
    written = {"annotated": saved(STATES["annotated"][0], state=ORDER),
               "named event": emitted(*EVENTS["named event"])[0]}
    for name, data in written.items():
        new, old = (unpackb(one, strict_map_key=False) for one in (data, WRITTEN[name]))
        assert new == {**old, "seats": [9, 10]}


def test_a_saved_state_can_become_a_declared_one():
    assert loaded(declaring(Order), WRITTEN["annotated"]).state == ORDER


def test_a_message_keeps_its_bytes():
    assert packing.pack(ORDER) == packing.pack_as_0_2(ORDER) == WRITTEN["message"]


def test_a_key_that_go_has_marked_is_an_ordinary_key():
    """The bytes are those of bindings/go/forms_test.go, with "Kept" as a str 32."""
    data = bytes.fromhex("df00000002 db000000044b657074 81a16102 a85265706c61636564 81a16203")
    want = {"Kept": {"a": 2}, "Replaced": {"b": 3}}
    menu = dataclasses.make_dataclass("Menu", [(name, dict[str, int]) for name in want])
    assert loaded(declaring(menu), data).state == menu(**want)
    assert loaded(declaring(dict), data).state == want
