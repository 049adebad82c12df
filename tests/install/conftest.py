import pathlib
import shutil
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "support"))

import debs  # noqa: E402


@pytest.fixture(scope="session", name="packages")
def fixture_packages(tmp_path_factory):
    """They lack their dependencies on the system's libraries, which take long to find."""
    return debs.build(tmp_path_factory.mktemp("packages"), "CPACK_DEBIAN_COMPRESSION_TYPE=none",
                      "CPACK_DEBIAN_PACKAGE_SHLIBDEPS=OFF")


@pytest.fixture(scope="session", name="installable")
def fixture_installable(tmp_path_factory):
    return debs.build(tmp_path_factory.mktemp("packages"), "CPACK_DEBIAN_COMPRESSION_TYPE=none")


@pytest.fixture(scope="session", name="unpacked")
def fixture_unpacked(packages, tmp_path_factory):
    """A folder with the files of all packages."""
    root = tmp_path_factory.mktemp("unpacked")
    for package in packages.values():
        debs.run("dpkg-deb", "--extract", package, root)
    return root


@pytest.fixture(scope="module", name="url")
def fixture_url(tmp_path_factory):
    """A git repository with the working tree, so that uncommitted changes are tested too."""
    folder = tmp_path_factory.mktemp("git") / "shardbus"
    shutil.copytree(debs.SOURCE, folder, ignore=shutil.ignore_patterns(".git", "build"))
    debs.run("git", "init", "-b", "main", cwd=folder)
    debs.run("git", "-c", "core.compression=0", "add", ".", cwd=folder)
    debs.run("git", "-c", "user.name=test", "-c", "user.email=test@example.invalid",
             "-c", "commit.gpgsign=false", "commit", "-m", "Snapshot", cwd=folder)
    return folder.as_uri()
