import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "support"))
pytest.register_assert_rewrite("player")

from processes import Processes  # noqa: E402  (needs the folder above)
from runners import LANGUAGES, exclusion  # noqa: E402
from scripts import Runners  # noqa: E402


@pytest.fixture(scope="session")
def processes(tmp_path_factory):
    with Processes(tmp_path_factory) as shared:
        yield shared


@pytest.fixture(scope="session", name="runners")
def fixture_runners(tmp_path_factory):
    """Files share the runners, so a test must stop the workers and clients that it starts."""
    with Runners(tmp_path_factory.mktemp("logs")) as shared:
        yield shared


def pytest_addoption(parser):
    parser.addoption("--language", help="test only this language; in the matrix, as the caller")


def pytest_generate_tests(metafunc):
    """A test with the parameter `name` runs for each language."""
    if "name" in metafunc.fixturenames:
        chosen = metafunc.config.getoption("language")
        metafunc.parametrize("name", [chosen] if chosen else LANGUAGES)


def pytest_runtest_setup(item):
    name = item.callspec.params.get("name") if hasattr(item, "callspec") else None
    if name and (reason := exclusion(name, item.path.name)):
        pytest.skip(reason)
