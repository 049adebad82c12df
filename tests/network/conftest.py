import os
import pathlib
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "bindings/python")]

from daemons import BIN, environment  # noqa: E402


class MockDns:
    """The records that programs started with `env` see; mock_dns.cpp has the format."""

    def __init__(self, folder):
        library = BIN.parent / "lib/libmock_dns.so"
        assert library.exists(), "without it, lookups would reach a real name server"
        self.folder = folder
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.env = environment(LD_PRELOAD=str(library), MOCK_DNS=str(folder), ASAN_OPTIONS=asan)

    def set(self, name, records):
        (self.folder / "next").write_text(records)
        (self.folder / "next").rename(self.folder / name)

    def threads(self):
        """Gives the names of the threads that have looked up a name."""
        return {line.split()[0] for line in (self.folder / "lookups").read_text().splitlines()}


@pytest.fixture
def dns(tmp_path_factory):
    return MockDns(tmp_path_factory.mktemp("dns"))
