import contextlib

import pytest

from network import open_network


def pytest_collection_modifyitems(items):
    # Without root, the first namespace needs a process that has no other threads.
    items.sort(key=lambda item: "network" not in item.fixturenames)


@pytest.fixture(name="network")
def fixture_network():
    """A network in which single ways can be cut; skips where none can be had."""
    with contextlib.ExitStack() as stack:
        network, why = open_network(stack)
        if network is None:
            pytest.skip(f"no network namespaces here: {why}")
        yield network
