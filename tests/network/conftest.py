import pathlib
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "bindings/python")]

from mock_dns import MockDns  # noqa: E402


@pytest.fixture
def dns(tmp_path_factory):
    return MockDns(tmp_path_factory.mktemp("dns"))
