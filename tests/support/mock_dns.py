"""Controls the getaddrinfo of network/mock_dns.cpp, which never sends a query."""

import os

from daemons import BIN, environment

LIBRARY = BIN.parent / "lib/libmock_dns.so"


class MockDns:
    """The records that programs started with `env` see; mock_dns.cpp has the format."""

    def __init__(self, folder):
        assert LIBRARY.exists(), "without it, lookups would reach a real name server"
        self.folder = folder
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.variables = {"LD_PRELOAD": str(LIBRARY), "MOCK_DNS": str(folder), "ASAN_OPTIONS": asan}
        self.env = environment(**self.variables)

    def set(self, name, records):
        (self.folder / "next").write_text(records)
        (self.folder / "next").rename(self.folder / name)

    def threads(self):
        """Gives the names of the threads that have looked up a name."""
        return {line.split()[0] for line in (self.folder / "lookups").read_text().splitlines()}
