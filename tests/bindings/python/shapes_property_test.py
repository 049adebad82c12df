"""Descriptions of random types and methods agree with the codecs and bindings of a worker."""

import dataclasses
import random
from decimal import Decimal
from typing import Optional, Union

import pytest
import shardbus
from described import STRICT, described, fits, kind_of, members
from shardbus.values.packing import UNNAMED, unpack
from stored_entity import declaring, record
from values_property_test import SUPPORTED, draw, portrait

SEEDS = [100, pytest.param(3000, marks=pytest.mark.full)]
Line = record("Line", sku=str)
# An annotation, a plain value for it, and defaults as they would be written.
PARAMETERS = [
    ("int", 5, ["0", "7", "None"]), ("float", 1.5, ["0", "2.5"]), ("str", "text", ["''", "'a'"]),
    ("Decimal", "1.50", ["Decimal('2.0')", "None"]), ("list[int]", [1], ["None", "()", "[]"]),
    ("tuple[int, str]", [1, "a"], ["(2, 'b')"]), ("Line", {"sku": "a"}, ["None"]),
    ("Optional[Line]", {"sku": "a"}, ["None"]), ("Union[int, str]", "a", ["1"]),
    ("dict[str, int]", {"key": 1}, ["None", "{}"]), ("object", True, ["(1,)", "b'a'"])]


@pytest.mark.parametrize("seeds", SEEDS)
def test_a_stored_value_fits_its_shape_and_loads_without_just_the_optional_fields(seeds):
    for seed in range(seeds):
        chance = random.Random(seed)
        drawn = {name: draw(chance, SUPPORTED, chance.randint(0, 3)) for name in "abc"}
        options = [{}, {"default": None}, {"default_factory": drawn["c"][1]}]
        item = dataclasses.make_dataclass("Item", [
            (name, drawn[name][0], dataclasses.field(**option))
            for name, option in zip(drawn, options)])
        cls = declaring(list[item])
        shape, codec = described(cls, **STRICT)["state"], kind_of(cls).state.codec(None)
        (plain,) = unpack(codec.encode(None, [item(*(make() for _, make in drawn.values()))]))
        assert fits([plain], shape), (seed, plain, shape)

        def load(fields, codec=codec):
            return codec.restore(unpack(UNNAMED.pack([fields])))

        for name, _, optional, *default in shape[1][2]:
            others = {key: value for key, value in plain.items() if key != name}
            if not optional:
                with pytest.raises(shardbus.DecodeFailed):
                    load(others)
                continue
            without = load(others)
            for value in default:
                assert portrait(load({**others, name: value})) == portrait(without), seed


def draw_method(chance, file):
    """Returns a class with the method `take`, and a plain value for each of its parameters."""
    chosen = dict(zip("abc", chance.sample(PARAMETERS, chance.randint(0, 3))))
    required = chance.randint(0, len(chosen))
    words = [f"{name}: {hint}" + (f" = {chance.choice(defaults)}" if at >= required else "")
             for at, (name, (hint, _, defaults)) in enumerate(chosen.items())]
    if words and chance.random() < 0.4:
        words.insert(*chance.choice([(1, "/"), (0, "*"), (len(words) - 1, "*")]))
    file.write_text(f"class Taker:\n    def take(self, {', '.join(words)}):\n"
                    f"        return [{', '.join(chosen)}]\n")
    names = {"__name__": __name__, "Decimal": Decimal, "Line": Line, "Optional": Optional,
             "Union": Union}
    exec(compile(file.read_text(), str(file), "exec"), names)
    return names["Taker"], {name: value for name, (_, value, _) in chosen.items()}


def received(kind, payload):
    """Returns None if the payload is refused."""
    method = kind.cls().take
    try:
        positional, named = kind.binding("take", method).arguments(payload, None)
        return portrait(method(*positional, **named))
    except (shardbus.DecodeFailed, TypeError):
        return None


@pytest.mark.parametrize("validate", [False, True])
@pytest.mark.parametrize("seeds", SEEDS)
def test_a_method_takes_the_payloads_of_its_shape(seeds, validate, tmp_path):
    defaults = 0
    for seed in range(seeds):
        chance = random.Random(seed)
        cls, values = draw_method(chance, tmp_path / f"taker{seed}.py")
        kind = kind_of(cls, validate=validate)
        shape = described(cls)["methods"]["take"]["parameters"]
        subsets = [{name: value for name, value in values.items() if chance.random() < 0.7}
                   for _ in range(4)]
        for payload in (None, values, *subsets, *values.values()):
            accepted = received(kind, payload) is not None
            assert fits(payload, shape) or not accepted, (seed, payload, shape)
            # Unchecked values are "any". So are the payloads of a method that no call can satisfy.
            is_exact = shape != "any" and (validate or payload in (None, values, *subsets))
            # A shape cannot say that a map which has a parameter's name is taken for keywords.
            if isinstance(payload, dict) and any(one[0] == "map" for one in members(shape)):
                is_exact = False
            assert accepted or not (is_exact and fits(payload, shape)), (seed, payload, shape)
        keywords = [one[2] for one in members(shape) if one[:2] == ["record", ""]]
        for name, _, _, *default in keywords[0] if keywords else ():
            others = {key: values[key] for key, *_ in keywords[0] if key != name}
            for value in default:
                defaults += 1
                assert received(kind, others) == received(kind, {**others, name: value}), (
                    seed, name, shape)
    assert defaults > seeds / 5
