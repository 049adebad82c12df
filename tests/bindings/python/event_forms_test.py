"""Followers and subscribers read the forms in which other languages store events."""

import dataclasses
import json
from datetime import datetime
from typing import Union

import pytest
import shardbus
from daemons import SOURCE
from shardbus.values.events import event_reader

VECTORS = json.loads((SOURCE / "tests/events/fixtures/forms.json").read_text())
KINDS = tuple(dataclasses.make_dataclass(name, fields.items()) for name, fields in {
    "Paid": {"amount": int}, "Moved": {"row": int, "column": int}, "Stamped": {"at": datetime},
    "Opened": {"owner": str}, "Closed": {"owner": str}, "Cleared": {}}.items())


def read(hint: object, vector: dict[str, str]) -> str:
    try:
        event = event_reader(hint)(bytes.fromhex(vector["hex"]))
    except shardbus.DecodeFailed as error:
        return error.name
    values = [int(one.timestamp() * 1000) if isinstance(one, datetime) else one
              for one in vars(event).values()]
    return " ".join(map(str, [type(event).__name__, *values]))


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_vector(vector: dict[str, str]) -> None:
    assert read(Union[KINDS], vector) == vector["read"]
    if vector["read"].startswith("Paid"):
        assert read(KINDS[0], vector) == vector["read"]
