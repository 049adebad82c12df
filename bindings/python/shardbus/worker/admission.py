"""Starts a worker of `dev` or the test kit, and waits for the verdict on its release.

A node may welcome a worker before it has read the stored releases, and sends no word once it has
accepted the worker's. Asking for that takes a right which a worker in production need not have.
"""

from __future__ import annotations

import time
from typing import Any

from .. import clock
from ..client.client import Client, connect
from ..error_table import ConfigMismatch, NoSuchMethod, NoSuchType, Timeout
from . import declaration
from .worker import Worker

_POLL_SECONDS = 0.005


class ReleaseRefused(ConfigMismatch):
    """The code could not load the stored data."""


def start(worker: Worker, address: str, timeout: float) -> Worker:
    """Raises ConfigMismatch, or else returns once the node has stored each defined release."""
    if not worker._has_defined_type:
        return worker.start(timeout)
    with connect(address, timeout=timeout) as bus:
        try:
            worker.start(timeout)
        except ConfigMismatch:
            _unknown_releases(worker, bus, timeout)
            raise
        try:
            deadline = clock.now() + timeout
            while unknown := _unknown_releases(worker, bus, timeout):
                worker._raise_if_refused()
                if clock.now() > deadline:
                    raise Timeout(f"the broker has not stored the release of {unknown[0]} within "
                                  f"{timeout:g} s; see its log")
                time.sleep(_POLL_SECONDS)
        except BaseException:
            worker.stop(0)
            raise
    return worker


def _unknown_releases(worker: Worker, bus: Client, timeout: float) -> list[str]:
    """Returns their types. Raises ReleaseRefused."""
    unknown = []
    for name, kind in worker._classes.items():
        if not kind.defined:
            continue
        request = {"type": name, "description": declaration.description_of(kind)}
        try:
            verdict: Any = bus.entity("$node", "").ask("check_release", request, timeout)
        except (NoSuchMethod, NoSuchType):  # the node has no releases, or has refused the type
            continue
        if verdict["conflict"]:
            raise ReleaseRefused(
                f"this release of {name} could not load the stored data: {verdict['conflict']}")
        if verdict["number"] is None:
            unknown.append(name)
    return unknown
