"""Reads the description of a class, and judges plain values by its shapes."""

import msgpack
import shardbus
from shardbus.values.packing import unpack
from shardbus.worker import declaration

_FORMS = {"nil": [type(None)], "bool": [bool], "int": [int], "float": [int, float], "str": [str],
          "bytes": [bytes], "time": [msgpack.Timestamp, str], "date": [str], "duration": [int],
          "decimal": [str], "uuid": [str, bytes]}
STRICT = {"persistence": "state", "validate": True, "strict_state": True}


def kind_of(cls, **options):
    """Without options, the class is marked already."""
    marked = shardbus.host("probe", **options)(cls) if options else cls
    (kind,) = shardbus.Worker("tcp://127.0.0.1:1", [marked])._classes.values()  # never started
    return kind


def described(cls, **options):
    return unpack(declaration.description_of(kind_of(cls, **options)))


def members(shape):
    if shape[0] == "optional":
        return [*members(shape[1]), "nil"]
    return shape[1:] if shape[0] == "union" else [shape]


def fits(value, shape, records=None):
    records = records or {}
    if shape == "decimal" and isinstance(value, str) and value.isalpha():
        return False
    if isinstance(shape, str):
        return shape == "any" or type(value) in _FORMS[shape]
    kind, *parts = shape
    if kind in ("optional", "union"):
        return any(fits(value, member, records) for member in members(shape))
    if kind == "enum":
        return value in parts
    if kind == "ref":
        return fits(value, records[parts[0]], records)
    if kind in ("list", "set", "tuple"):
        if not isinstance(value, (list, tuple)):
            return False
        parts = parts if kind == "tuple" else parts * len(value)
        return len(parts) == len(value) and all(map(fits, value, parts, [records] * len(parts)))
    if not isinstance(value, dict):
        return False
    if kind == "map":
        return all(fits(key, parts[0], records) and fits(item, parts[1], records)
                   for key, item in value.items())
    name, fields = parts
    return (value.get("$type", name) == name
            and value.keys() <= {"$type", *(field[0] for field in fields)}
            and all(fits(value[key], inner, {**records, name: shape}) if key in value else optional
                    for key, inner, optional, *_ in fields))
