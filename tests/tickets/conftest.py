import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "examples"))
pytest.register_assert_rewrite("audit", "shop", "tickets.shop_test", "watcher")
