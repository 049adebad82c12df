"""`python -m shardbus describe`: the descriptions that a worker of some code would send."""

from __future__ import annotations

import contextlib
import importlib
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from types import ModuleType

import msgpack

from . import payload_json
from .dev import loading
from .worker import declaration


def _load(source: str) -> ModuleType:
    if os.path.isfile(source):
        return loading.import_file(Path(os.path.abspath(source)))
    if source.endswith(".py") or not all(map(str.isidentifier, source.split("."))):
        raise ImportError(f"{source!r} is neither a file nor a module; give one such as app.py or "
                          "shop.orders")
    return importlib.import_module(source)


def as_json(sources: Sequence[str], preferred: Sequence[str]) -> str:
    sys.path.insert(0, os.getcwd())
    with contextlib.redirect_stdout(sys.stderr):  # an import may print
        classes = loading.entity_classes(list(map(_load, sources)), preferred)
    parts = [msgpack.Packer().pack_map_header(len(classes))]
    for cls in sorted(classes, key=lambda cls: cls.__shardbus_type__.name):
        hosted = cls.__shardbus_type__
        parts += msgpack.packb(hosted.name), declaration.description_of(hosted.entity_class(cls))
    return payload_json.to_json(b"".join(parts))
