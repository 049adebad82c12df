import pytest
from mock_dns import MockDns


@pytest.fixture
def dns(tmp_path_factory):
    return MockDns(tmp_path_factory.mktemp("dns"))
