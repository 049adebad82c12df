import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "support"))

import debs  # noqa: E402


@pytest.fixture(scope="session", name="packages")
def fixture_packages(tmp_path_factory):
    return debs.build(tmp_path_factory.mktemp("packages"), "CPACK_DEBIAN_COMPRESSION_TYPE=none")


@pytest.fixture(scope="session", name="unpacked")
def fixture_unpacked(packages, tmp_path_factory):
    """A folder with the files of all packages."""
    root = tmp_path_factory.mktemp("unpacked")
    for package in packages.values():
        debs.run("dpkg-deb", "--extract", package, root)
    return root
