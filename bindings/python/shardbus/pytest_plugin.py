"""The fixture `shardbus_cluster`. pytest loads it by itself once the package is installed."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import pytest

from .testing import Cluster


def _clusters() -> Iterator[Callable[..., Cluster]]:
    """Starts a shardbus.testing.Cluster with the given arguments, and stops it after the test."""
    with contextlib.ExitStack() as running:
        def start(classes: Iterable[type], **options: Any) -> Cluster:
            cluster = running.enter_context(Cluster(classes, **options))
            running.callback(lambda: sys.stderr.write(cluster.broker.log()))  # shown on a failure
            return cluster

        yield start


shardbus_cluster = pytest.fixture(name="shardbus_cluster")(_clusters)
