"""shardbus.Map in Pydantic models."""

import pytest
from map_test import calls_of
from patched_entity import Patched
from pydantic_test import BaseModel, Field, pydantic
from shardbus import Map


class Seat(BaseModel, extra="allow"):
    notes: list[int] = []


class Hall(BaseModel, validate_assignment=True):
    seats: Map[int, Seat] = Field(default_factory=Map)


def test_a_map_is_validated_and_dumped_as_a_dict():
    hall = Hall(seats={"1": {}})
    assert type(hall.seats) is Map and hall.model_dump_json() == '{"seats":{"1":{"notes":[]}}}'
    with pytest.raises(pydantic.ValidationError):
        hall.seats = {1: 2}


def test_changes_in_models_are_patched():
    host = Patched(Hall)
    host.state.seats = dict.fromkeys(range(1000), {})
    host.turn()
    host.state.seats[1].notes.append(1)
    host.state.seats[2].tip = 5
    assert calls_of(host.turn) < 2000
    Hall(seats=host.state.seats).seats[3].notes.append(1)
    assert 0 < host.turn() < 50 and host.stored == host.packed()
