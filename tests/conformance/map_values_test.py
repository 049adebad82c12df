"""Python and TypeScript take turns with one Map on a real broker, and are killed after each."""

import random

import pytest
import shardbus
from daemons import PATIENCE
from halls import hosted, stored_bytes


def change(hall, model, dice):
    changes = [[f"s{dice.randrange(12)}", dice.choice([None, "a", {"owner": "b"}, {"owner": "c"}])]
               for _ in range(dice.randrange(3))]
    before, (revision, starts) = list(model.items()), hall.ask("progress", None, PATIENCE)
    if dice.random() < 0.2:
        with pytest.raises(shardbus.Rejected):
            hall.ask("put", [*changes, ["", None]], PATIENCE)
        assert changes or hall.ask("progress", None, PATIENCE) == [revision, starts]
        return
    hall.ask("put", changes, PATIENCE)
    for key, seat in changes:
        model[key] = seat
        if seat is None:
            del model[key]
    changed = before != list(model.items())
    assert hall.ask("progress", None, PATIENCE) == [revision + changed, starts]


@pytest.mark.parametrize("rounds, turns", [(3, 30), pytest.param(7, 500, marks=pytest.mark.full)])
def test_each_recovers_what_the_other_has_patched(tmp_path, rounds, turns):
    dice, database = random.Random(rounds), tmp_path / "db"
    model, patched = {f"s{number}": "free" for number in range(300)}, set()
    for number in range(rounds):
        name = ("python", "typescript")[number % 2]
        with hosted(name, database) as bus:
            hall = bus.entity("map", "a")
            if number == 0:
                hall.ask("put", list(model.items()), PATIENCE)
            assert hall.ask("get", None, PATIENCE) == [*map(list, model.items())]
            for _ in range(turns):
                before = stored_bytes(database)[1]
                change(hall, model, dice)
                if 0 < stored_bytes(database)[1] - before < 100:
                    patched.add(name)
    assert patched == {"python", "typescript"}
